//go:build !linux

package main

import "time"

func startRelay([]string, time.Duration) (entrances []string, stop func() relayReport, err error) {
	return nil, nil, skipped{"a delay between nodes needs Linux"}
}
