package server_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

func TestNewClientsLearnThatAMissMayBeStale(t *testing.T) {
	t.Parallel()
	cluster := server.NewLocal(t, server.LocalConfig{Nodes: 3})
	endpoints, url := cluster.Endpoints(), "http://"+cluster.HTTP()[2]+"/none?read=available"
	cluster.Stop("n1")
	cluster.Stop("n2")

	c := connect(t, endpoints)
	for err := error(client.ErrNotFound); errors.Is(err, client.ErrNotFound); { // until the last lease has ended
		short, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		_, err = c.Get(short, "none")
		cancel()
	}
	ctx, stale := client.TrackStale(t.Context())
	if _, err := c.Get(ctx, "none", client.At(client.Available)); !errors.Is(err, client.ErrNotFound) || !stale() {
		t.Errorf("Get: %v, stale %v; want %v, stale", err, stale(), client.ErrNotFound)
	}
	r, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if got := r.Header.Get("Ringraft-Stale"); r.StatusCode != http.StatusNotFound || got != "true" {
		t.Errorf("HTTP: status %d, Ringraft-Stale %q; want 404, true", r.StatusCode, got)
	}
}
