package client

import (
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

func TestConfigBounds(t *testing.T) {
	t.Parallel()
	good := []string{"localhost:1"}
	for field, cfg := range map[string]Config{
		"Endpoints":      {Endpoints: []string{"localhost"}},
		"DialTimeout":    {Endpoints: good, DialTimeout: -1},
		"RequestTimeout": {Endpoints: good, RequestTimeout: -1},
		"AttemptTimeout": {Endpoints: good, AttemptTimeout: -1},
		"SessionTTL":     {Endpoints: good, SessionTTL: 9 * time.Second},
		"BackoffMin":     {Endpoints: good, BackoffMin: -1},
		"BackoffMax":     {Endpoints: good, BackoffMin: time.Second, BackoffMax: time.Millisecond},
		"ConnsPerNode":   {Endpoints: good, ConnsPerNode: 65},
		"Zone":           {Endpoints: good, Zone: "not a name"},
	} {
		var e *op.Error
		if _, err := New(t.Context(), cfg); !errors.As(err, &e) || e.Field != field {
			t.Errorf("err = %v, want one that names %s", err, field)
		}
	}
	if _, err := New(t.Context(), Config{}); !errors.Is(err, ErrRefused) {
		t.Errorf("no endpoints: err = %v, want %v", err, ErrRefused)
	}
}
