package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestARowWaitsUntilTheDiskStopsStalling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stalls := 0
		lastStall := time.Now()
		err := awaitFastSyncs(t.Context(), func() error {
			if stalls < 6 && time.Since(lastStall) > 2*time.Second {
				time.Sleep(180 * time.Millisecond)
				stalls++
				lastStall = time.Now()
			}
			return nil
		})
		quiet := time.Since(lastStall)
		if err != nil || stalls != 6 || quiet != quietDiskTime {
			t.Errorf("the wait ended %v after stall %d of 6, with the error %v", quiet, stalls, err)
		}
	})
}

func TestADiskThatKeepsStallingIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := awaitFastSyncs(t.Context(), func() error {
			time.Sleep(time.Second)
			return nil
		})
		if err == nil || !strings.Contains(err.Error(), "syncs still take over 50ms") {
			t.Errorf("got %v, want an error about slow syncs", err)
		}
	})
}
