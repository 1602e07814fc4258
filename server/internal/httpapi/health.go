package httpapi

import "net/http"

// stateDocument is the answer of a healthy node. Probes only need the status code.
type stateDocument struct {
	Status  string `json:"status"`            // ok
	Warning string `json:"warning,omitempty"` // why the cluster has too few working replicas
}

// health answers while the process serves HTTP. If it does not answer, restart the node.
func (c *call) health() (answer, *problem) {
	c.client.wire.AddHeader("Cache-Control", "no-store")
	return jsonAnswer(http.StatusOK, stateDocument{Status: "ok"}), nil
}

// ready tells whether the node takes requests for all groups. If not, send requests to other nodes
// meanwhile. With the parameter stop, it tells whether the node may stop.
func (c *call) ready() (answer, *problem) {
	cfg, state := &c.server.cfg, stateDocument{Status: "ok"}
	var err error
	switch {
	case !c.query.Has("stop"):
		err = cfg.Ready()
	case c.query.Get("stop") != "":
		return answer{}, badRequest("stop", "takes no value here; /readyz of the admin port can wait")
	default:
		err = cfg.MayStop(c.client.ctx)
	}
	if err != nil {
		return answer{}, notReady(err)
	}
	state.Warning = cfg.Shortage()
	c.client.wire.AddHeader("Cache-Control", "no-store")
	return jsonAnswer(http.StatusOK, state), nil
}

// notReady is the error while the node takes no requests yet.
func notReady(err error) *problem {
	detail := "the cluster has not formed yet"
	if err != nil {
		detail = err.Error()
	}
	return &problem{status: http.StatusServiceUnavailable, kind: "not-ready", later: true, detail: detail}
}

// probe returns the methods of a resource for health checks.
func probe(id, summary string, statuses []int, serve func(*call) (answer, *problem), query ...parameter) []action {
	get := action{method: http.MethodGet, id: id, summary: summary, query: query, gives: "State", alone: true, statuses: statuses, serve: serve}
	head := get
	head.method, head.id = http.MethodHead, id+"Head"
	return []action{get, head}
}
