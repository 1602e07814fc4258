package command

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// The GEO commands work on a sorted set whose scores are places, see geohash.go. So replicas only see commands on sorted sets.

func geoCommands() []Spec {
	return []Spec{
		{Name: "geoadd", Arity: -5, ACL: "geo", Summary: "Puts members on a map, by longitude and latitude.",
			Flags: Write | DenyOOM, Keys: OneKey, KeyFlags: "RW update", Claim: claimElements, Op: opAddPlaces, Event: "zadd"},
		{Name: "geopos", Arity: -2, ACL: "geo", Summary: "Shows the longitude and latitude of members.",
			Flags: ReadOnly, Keys: OneKey, KeyFlags: "RO access", Op: opPlaces(writePoint, (*wire.Reply).NullArray), Lookup: LookUpOperation},
		{Name: "geohash", Arity: -2, ACL: "geo", Summary: "Shows the positions of members as geohashes.",
			Flags: ReadOnly, Keys: OneKey, KeyFlags: "RO access", Op: opPlaces(writeGeohash, (*wire.Reply).Null), Lookup: LookUpOperation},
		{Name: "geodist", Arity: -4, ACL: "geo", Summary: "Measures how far two members are apart.",
			Flags: ReadOnly, Keys: OneKey, KeyFlags: "RO access", Op: opDistance, Lookup: LookUpOperation},
		{Name: "geosearch", Arity: -7, ACL: "geo", Summary: "Finds the members within a circle or box.",
			Flags: ReadOnly, Keys: OneKey, KeyFlags: "RO access", Run: runGeoSearch},
		{Name: "geosearchstore", Arity: -8, ACL: "geo", Summary: "Stores the members within a circle or box.",
			Flags: Write | DenyOOM, Keys: twoKeys, KeyFlags: "OW update, RO access", Sources: LaterSources, Claim: claimAnySize, Run: runGeoSearch},
		{Name: "georadius", Arity: -6, ACL: "geo", Summary: "Finds or stores the members near a point.",
			Flags: Write | DenyOOM | MovableKeys | HiddenKeys | StoreOption, Keys: OneKey, KeyFlags: "RO access", optionKeys: storeKeys(6),
			Sources: FirstSource, Claim: claimAnySize, Run: runRadius("fromlonlat"), Event: "georadiusstore"},
		{Name: "georadius_ro", Arity: -6, ACL: "geo", Summary: "Finds the members near a point.",
			Flags: ReadOnly, Keys: OneKey, KeyFlags: "RO access", Run: runRadius("fromlonlat")},
		{Name: "georadiusbymember", Arity: -5, ACL: "geo", Summary: "Finds or stores the members near another member.",
			Flags: Write | DenyOOM | MovableKeys | HiddenKeys | StoreOption, Keys: OneKey, KeyFlags: "RO access", optionKeys: storeKeys(5),
			Sources: FirstSource, Claim: claimAnySize, Run: runRadius("frommember"), Event: "georadiusstore"},
		{Name: "georadiusbymember_ro", Arity: -5, ACL: "geo", Summary: "Finds the members near another member.",
			Flags: ReadOnly, Keys: OneKey, KeyFlags: "RO access", Run: runRadius("frommember")},
	}
}

func parsePoint(args [][]byte) (point, error) {
	lon, ok1 := parseScore(args[0])
	lat, ok2 := parseScore(args[1])
	switch {
	case !ok1 || !ok2:
		return point{}, wire.ErrNotFloat
	case math.Abs(lon) > maxLongitude || math.Abs(lat) > maxLatitude:
		return point{}, wire.Error(fmt.Sprintf("ERR invalid longitude,latitude pair %f,%f", lon, lat))
	}
	return point{lon, lat}, nil
}

func parseUnit(arg []byte) (metres float64, err error) {
	metres, ok := map[string]float64{"m": 1, "km": 1000, "ft": 0.3048, "mi": 1609.34}[strings.ToLower(string(arg))]
	if !ok {
		return 0, wire.Error("ERR unsupported unit provided. please use M, KM, FT, MI")
	}
	return metres, nil
}

// placeOf returns the point of a score that a node has written.
func placeOf(score []byte) point {
	n, _ := number.ParseScore(score)
	return pointAt(n)
}

func writePoint(r *wire.Reply, p point) {
	r.Array(2)
	for _, degrees := range []float64{p.lon, p.lat} {
		r.Score(bytes.TrimSuffix(bytes.TrimRight(strconv.AppendFloat(nil, degrees, 'f', 17, 64), "0"), []byte(".")))
	}
}

func writeGeohash(r *wire.Reply, p point) { r.Text(p.geohash()) }

func writeDistance(r *wire.Reply, distance float64) {
	r.Text(strconv.FormatFloat(distance, 'f', 4, 64))
}

func opAddPlaces(q Request) (op.Op, Render, error) {
	var args [][]byte
	rest, missing, existing := q.Args[1:], false, false
	for ; len(rest) > 0 && is(rest[0], "nx", "xx", "ch"); rest = rest[1:] {
		args, missing, existing = append(args, rest[0]), missing || is(rest[0], "nx"), existing || is(rest[0], "xx")
	}
	if len(rest)%3 != 0 || missing && existing {
		return nil, nil, wire.ErrSyntax
	}
	for place := range slices.Chunk(rest, 3) {
		p, err := parsePoint(place)
		if err != nil {
			return nil, nil, err
		}
		args = append(args, strconv.AppendUint(nil, p.score(), 10), place[2])
	}
	return element(q.Args[0], "zadd", args), RenderElements, nil
}

// opScores reads the scores of members. That of a missing one is nil.
func opScores(key []byte, members [][]byte, write func(r *wire.Reply, scores [][]byte)) (op.Op, Render, error) {
	o := op.Elements{Key: key, Name: []byte("zmscore"), Args: members}
	if len(members) == 0 { // only the type is checked
		o.Name = []byte("zcard")
	}
	return o, func(r *wire.Reply, res op.Result) {
		if a, err := res.ElementsHere(); err != nil {
			r.Fail(string(wire.ErrorOf(err)))
		} else {
			write(r, a.List)
		}
	}, nil
}

func opPlaces(found func(*wire.Reply, point), missing func(*wire.Reply)) func(Request) (op.Op, Render, error) {
	return func(q Request) (op.Op, Render, error) {
		return opScores(q.Args[0], q.Args[1:], func(r *wire.Reply, scores [][]byte) {
			r.Array(len(scores))
			for _, score := range scores {
				if score == nil {
					missing(r)
				} else {
					found(r, placeOf(score))
				}
			}
		})
	}
}

func opDistance(q Request) (_ op.Op, _ Render, err error) {
	unit := 1.0
	switch {
	case len(q.Args) > 4:
		return nil, nil, wire.ErrSyntax
	case len(q.Args) == 4:
		if unit, err = parseUnit(q.Args[3]); err != nil {
			return nil, nil, err
		}
	}
	return opScores(q.Args[0], q.Args[1:3], func(r *wire.Reply, scores [][]byte) {
		if len(scores) < 2 || scores[0] == nil || scores[1] == nil {
			r.Null()
		} else {
			writeDistance(r, placeOf(scores[0]).distance(placeOf(scores[1]))/unit)
		}
	})
}

// geoSearch is GEOSEARCH, GEORADIUS or one of their relatives.
type geoSearch struct {
	area
	key      []byte
	from, by string  // the options that gave the center and the size
	member   []byte  // at the center
	unit     float64 // metres
	order    int     // by distance: 1 ascending, -1 descending, 0 none
	count    int64   // 0: all
	any      bool    // the first ones that are found will do
	store    []byte  // the key for the result; nil: the client gets it

	withDistance, withHash, withPoint, storeDistance bool
}

// geoArguments is how many arguments the options for the area take.
var geoArguments = map[string]int{"frommember": 1, "fromlonlat": 2, "byradius": 2, "bybox": 3}

func runGeoSearch(t *Tx, q Request, r *wire.Reply) error {
	s, args := geoSearch{}, q.Args
	if q.Has(Write) {
		s.store, args = args[0], args[1:]
	}
	s.key = args[0]
	err := s.parse(args[1:], func(option string, rest [][]byte) (int, error) {
		if option == "storedist" && q.Has(Write) {
			s.storeDistance = true
			return 0, nil
		}
		return geoArguments[option], s.parseArea(option, rest)
	})
	return s.run(t, q, cmp.Or(err, s.check(strings.ToUpper(q.Name))), r)
}

// runRadius is for the older commands. Their first arguments are those of the option from, and of BYRADIUS.
func runRadius(from string) func(*Tx, Request, *wire.Reply) error {
	return func(t *Tx, q Request, r *wire.Reply) error {
		s, radius := geoSearch{key: q.Args[0]}, q.Args[1+geoArguments[from]:]
		store := func(option string, rest [][]byte) (int, error) {
			if option != "store" && option != "storedist" || len(rest) == 0 || !q.Has(Write) {
				return 0, wire.ErrSyntax
			}
			s.store, s.storeDistance = q.DB.Key(rest[0]), option == "storedist"
			return 1, t.allows(s.store, true)
		}
		err := cmp.Or(s.parseArea(from, q.Args[1:]), s.parseArea("byradius", radius), s.parse(radius[2:], store))
		return s.run(t, q, cmp.Or(err, s.check("STORE option in GEORADIUS")), r)
	}
}

// parse reads the options that all searches have. other reads any other one, and returns the number of its arguments.
func (s *geoSearch) parse(args [][]byte, other func(option string, rest [][]byte) (int, error)) error {
	flags := map[string]*bool{"withdist": &s.withDistance, "withhash": &s.withHash, "withcoord": &s.withPoint, "any": &s.any}
	for len(args) > 0 {
		option := strings.ToLower(string(args[0]))
		switch args = args[1:]; {
		case flags[option] != nil:
			*flags[option] = true
		case option == "asc":
			s.order = 1
		case option == "desc":
			s.order = -1
		case option == "count" && len(args) > 0:
			n, ok := number.ParseInteger(args[0])
			switch {
			case !ok:
				return wire.ErrNotInteger
			case n < 1:
				return wire.Error("ERR COUNT must be > 0")
			}
			s.count, args = n, args[1:]
		default:
			n, err := other(option, args)
			if err != nil {
				return err
			}
			args = args[n:]
		}
	}
	return nil
}

// parseArea reads an option for the center or the size.
func (s *geoSearch) parseArea(option string, args [][]byte) (err error) {
	given := &s.by
	if strings.HasPrefix(option, "from") {
		given = &s.from
	}
	if n := geoArguments[option]; n == 0 || len(args) < n || *given != "" && *given != option {
		return wire.ErrSyntax
	}
	switch *given = option; option {
	case "frommember":
		s.member = args[0]
	case "fromlonlat":
		s.center, err = parsePoint(args)
	case "byradius":
		radius, wrong := parseLength(args[0], "radius", "radius")
		s.unit, err = parseUnit(args[1])
		s.east, s.north, err = radius*s.unit, radius*s.unit, cmp.Or(wrong, err)
	default:
		width, wrongWidth := parseLength(args[0], "width", "height or width")
		height, wrongHeight := parseLength(args[1], "height", "height or width")
		s.unit, err = parseUnit(args[2])
		s.box, s.east, s.north, err = true, width*s.unit/2, height*s.unit/2, cmp.Or(wrongWidth, wrongHeight, err)
	}
	return err
}

// parseLength takes the names that its two errors have for the length.
func parseLength(arg []byte, notNumeric, negative string) (float64, error) {
	n, ok := parseScore(arg)
	switch {
	case !ok:
		return 0, wire.Error("ERR need numeric " + notNumeric)
	case n < 0:
		return 0, wire.Error("ERR " + negative + " cannot be negative")
	}
	return math.Abs(n), nil // not -0
}

// check refuses options that do not fit together. name is for its errors.
func (s *geoSearch) check(name string) error {
	switch {
	case s.store != nil && s.details() > 0:
		return wire.Error("ERR " + name + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options")
	case s.from == "":
		return wire.Error("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name)
	case s.by == "":
		return wire.Error("ERR exactly one of BYRADIUS and BYBOX can be specified for " + name)
	case s.any && s.count == 0:
		return wire.Error("ERR the ANY argument requires COUNT argument")
	}
	return nil
}

// details returns how many come with each member.
func (s *geoSearch) details() (n int) {
	for _, wanted := range []bool{s.withDistance, s.withHash, s.withPoint} {
		if wanted {
			n++
		}
	}
	return n
}

// nearby is a member in the area.
type nearby struct {
	scored
	distance float64 // from the center, in the unit of the search
}

// run executes the search. wrong is the error of its arguments: that of a wrong type comes first.
func (s *geoSearch) run(t *Tx, q Request, wrong error, r *wire.Reply) error {
	exists, err := t.Typed(s.key, "zset")
	var found []nearby
	if err = cmp.Or(err, wrong); exists && err == nil {
		found, err = s.find(t)
	}
	if err != nil {
		return err
	}
	if s.order != 0 || s.count > 0 && !s.any {
		slices.SortStableFunc(found, func(a, b nearby) int { return cmp.Or(s.order, 1) * cmp.Compare(a.distance, b.distance) })
	}
	if s.count > 0 {
		found = found[:min(int64(len(found)), s.count)]
	}
	if s.store == nil {
		s.write(r, found)
		return nil
	}
	list := make([][]byte, 0, 2*len(found))
	for _, e := range found {
		if s.storeDistance {
			e.score = e.distance
		}
		list = append(list, number.AppendScore(nil, e.score), e.member)
	}
	return t.replace(s.store, cmp.Or(q.Event, q.Name), "zadd", list, len(found), r)
}

func (s *geoSearch) find(t *Tx) (found []nearby, err error) {
	if s.from == "frommember" {
		scores, err := t.list(s.key, "zmscore", s.member)
		if err != nil || scores[0] == nil {
			return nil, cmp.Or[error](err, wire.Error("ERR could not decode requested zset member"))
		}
		s.center = placeOf(scores[0])
	}
	for _, c := range s.cells() {
		if found, err = s.appendCell(found, t, c); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// appendCell appends the members in a cell that lie in the area.
func (s *geoSearch) appendCell(found []nearby, t *Tx, c cell) ([]nearby, error) {
	const page = 1024 // members
	from, to := c.scores()
	enough := func() bool { return s.any && int64(len(found)) >= s.count }
	for skip, more := 0, true; more && !enough(); skip += page {
		if t.Context().Err() != nil {
			return nil, wire.ErrLate
		}
		list, err := t.list(s.key, "zrangebyscore", bytes.Fields(fmt.Appendf(nil, "%d (%d withscores limit %d %d", from, to, skip, page))...)
		if err != nil {
			return nil, err
		}
		for _, e := range scoredOf(list) {
			if distance, inside := s.contains(pointAt(e.score)); inside && !enough() && t.Memory().HoldBriefly(scoredCost) {
				found = append(found, nearby{e, distance / s.unit})
			}
		}
		more = len(list) == 2*page
	}
	return found, nil
}

func (s *geoSearch) write(r *wire.Reply, found []nearby) {
	r.Array(len(found))
	for _, e := range found {
		if n := s.details(); n > 0 {
			r.Array(1 + n)
		}
		r.Bulk(e.member)
		if s.withDistance {
			writeDistance(r, e.distance)
		}
		if s.withHash {
			r.Integer(int64(e.score))
		}
		if s.withPoint {
			writePoint(r, pointAt(e.score))
		}
	}
}
