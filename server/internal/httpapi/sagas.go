package httpapi

import (
	"cmp"
	"errors"
	"net/http"

	api "github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/saga"
)

// People look after sagas here. Only the Go package saga starts them, and does their steps.

func sagaResources() []resource {
	return []resource{
		{path: "/-/sagas", actions: []action{
			{method: http.MethodGet, id: "listSagas", summary: "Sagas, up to 1000, and as many as the node has memory for.", query: []parameter{{"name", "of the sagas; default: all"}, {"stuck", "true: only those that need attention"}}, gives: "Sagas", statuses: []int{200, 500, 503}, serve: (*call).listSagas},
		}},
		{path: "/-/sagas/{key}", actions: []action{
			{method: http.MethodGet, id: "showSaga", summary: "A saga's state and history.", query: []parameter{{"id", "of the saga"}}, gives: "Saga", statuses: []int{200, 404, 414, 500, 503}, serve: (*call).showSaga},
			{method: http.MethodPost, id: "correctSaga", summary: "Tell workers what to do with a saga.", takes: "Correction", statuses: writeStatuses(204, 404, 414), serve: withDocument((*call).correctSaga)},
		}},
	}
}

type sagasDocument struct {
	Sagas []saga.Document `json:"sagas"`
	More  bool            `json:"more,omitempty"` // further sagas did not fit
}

func (c *call) listSagas() (answer, *problem) {
	stuck, p := c.flag("stuck")
	if p != nil {
		return answer{}, p
	}
	doc := sagasDocument{Sagas: []saga.Document{}}
	for s, err := range saga.List(c.context(), c.cluster(), c.query.Get("name")) {
		if err != nil {
			return answer{}, trouble(err)
		}
		if stuck && !s.Stuck() {
			continue
		}
		if len(doc.Sagas) == op.MaxKeys || len(doc.Sagas) > 0 && !c.canAnswerWith(len(s.State.Data)) {
			doc.More = true
			break
		}
		if !c.holdSaga(s) {
			return answer{}, c.errNoMemory()
		}
		doc.Sagas = append(doc.Sagas, s.Document())
	}
	return c.readAnswer(doc)
}

// holdSaga counts the memory of a saga in an answer. It returns false if there is no memory for it.
func (c *call) holdSaga(s saga.Running) bool {
	for _, e := range s.State.Events {
		if !c.holdShown(e.By, e.Why) {
			return false
		}
	}
	return c.holdShown(s.ID, s.Reason, string(s.State.Data))
}

func (c *call) showSaga() (answer, *problem) {
	s, err := saga.Find(c.context(), c.countedCluster(), string(c.key), c.query.Get("id"))
	if err != nil {
		return answer{}, sagaTrouble(err)
	}
	if !c.holdSaga(s) {
		return answer{}, c.errNoMemory()
	}
	return c.readAnswer(s.Document())
}

type correctionDocument struct {
	ID         string          `json:"id"`
	Correction saga.Correction `json:"correction"`
	By         string          `json:"by"`
	Why        string          `json:"why"`
}

func (c *call) correctSaga(doc correctionDocument) (answer, *problem) {
	by := cmp.Or(c.reads.User.Name(), doc.By, "somebody")
	if doc.By != "" && doc.By != by {
		by += " for " + doc.By // names of users have no spaces
	}
	if err := saga.Correct(c.context(), c.cluster(), string(c.key), doc.ID, doc.Correction, by, doc.Why); err != nil {
		return answer{}, sagaTrouble(err)
	}
	return answer{status: http.StatusNoContent}, nil
}

func sagaTrouble(err error) *problem {
	switch {
	case errors.Is(err, api.ErrNotFound):
		return &problem{status: http.StatusNotFound, kind: "not-found", field: "id", detail: "there is no saga with this name and id"}
	case errors.Is(err, api.ErrBusy):
		return &problem{status: http.StatusConflict, kind: "busy", detail: err.Error()}
	}
	return trouble(err)
}
