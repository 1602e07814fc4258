package admin

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	maxStopWaits = 4              // requests that wait until the node may stop; more get status 503
	stopPatience = 24 * time.Hour // how long each waits at most
	stopPause    = 250 * time.Millisecond
)

// readiness answers /readyz. With the parameter stop, it answers whether the node may stop.
func readiness(cfg Config) http.HandlerFunc {
	wait := make(places, maxStopWaits).limit(awaitStop(cfg.MayStopAsTold))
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
func awaitStop(mayStop func(context.Context) error) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		ctx, end := r.Context(), time.Now().Add(stopPatience)
		_ = http.NewResponseController(out).SetWriteDeadline(end.Add(answerTimeout)) // an error shows at the write
		err := mayStop(ctx)
		for err != nil && time.Now().Before(end) && tasks.Pause(ctx, stopPause) {
			err = mayStop(ctx)
		}
		answer(out, err)
	}
}
