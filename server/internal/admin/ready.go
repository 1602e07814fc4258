package admin

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

const (
	maxStopWaits = 4              // requests that wait until the node may stop; more get status 503
	stopPatience = 24 * time.Hour // how long each waits at most
)

// readiness answers /readyz. With the parameter stop, it answers whether the node may stop.
func readiness(cfg Config) http.HandlerFunc {
	wait := make(places, maxStopWaits).limit(awaitStop(cfg.AwaitTurn))
	return func(out http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		switch mode := query.Get("stop"); {
		case !query.Has("stop"):
			err := cfg.Ready()
			answer(out, err)
			if err == nil {
				if why := cfg.Shortage(); why != "" {
					fmt.Fprintln(out, "warning:", why)
				}
			}
		case mode == "":
			answer(out, cfg.MayStop(r.Context()))
		case mode == "wait":
			wait(out, r)
		default:
			http.Error(out, "stop takes no value, or the value wait", http.StatusBadRequest)
		}
	}
}

// awaitStop answers as soon as the node may stop.
func awaitStop(awaitTurn func(context.Context, time.Duration) error) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		end := time.Now().Add(stopPatience)
		_ = http.NewResponseController(out).SetWriteDeadline(end.Add(answerTimeout)) // an error shows at the write
		answer(out, awaitTurn(r.Context(), stopPatience))
	}
}
