package resp

import (
	"github.com/ringraft/ringraft/internal/transfer/rdb"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// FUNCTION DUMP and RESTORE use the format of Redis, so libraries can be carried between the two.

func dumpLibraries(texts []string) []byte {
	var libraries []*rdb.Part
	for _, text := range texts {
		libraries = append(libraries, &rdb.Part{Type: rdb.Library, Value: []byte(text)})
	}
	return rdb.Redis.Payload(libraries...)
}

func restoreLibraries(payload []byte) (texts []string, err error) {
	const errNoLibrary, errLibrary = wire.Error("ERR given type is not a function"), wire.Error("ERR Failed loading library data")
	const errLongLibraries = wire.Error("ERR the libraries are too long: the limit is 16 MiB for all")
	size := 0
	err = rdb.ReadPayload(payload, rdb.Part{}, func(p *rdb.Part) error {
		if p.Type != rdb.Library {
			return errNoLibrary
		}
		if size += len(p.Value) + wire.ArgCost; size > op.MaxValueLimit {
			return errLongLibraries
		}
		texts = append(texts, string(p.Value))
		return nil
	})
	switch err {
	case nil, errNoLibrary, errLongLibraries:
		return texts, err
	case rdb.ErrChecksum:
		return nil, command.ErrDump
	}
	return nil, errLibrary
}
