package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
)

// CPU profiles of Ringraft's leader. "make profile" merges them for the compiler.

// profiled measures, and meanwhile saves profiles if -profiles asks for them.
func (m measure) profiled(ctx context.Context, c *cluster) ([]reading, error) {
	if len(c.admin) == 0 {
		return m.measure(ctx, c)
	}
	recording, stop := context.WithCancel(ctx)
	address := c.admin[c.leader]
	ended := make(chan error, 1)
	go func() {
		var err error
		for err == nil && recording.Err() == nil {
			err = saveProfile(ctx, address, c.lab.profiles)
		}
		ended <- err
	}()
	readings, err := m.measure(ctx, c)
	stop()
	return readings, errors.Join(err, <-ended)
}

// saveProfile writes a profile of one second into a new file of dir.
func saveProfile(ctx context.Context, address, dir string) error {
	ctx, cancel := context.WithTimeout(ctx, readyWait)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/debug/pprof/profile?seconds=1", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("getting a profile: %s", response.Status)
	}
	file, err := os.CreateTemp(dir, "*.pprof")
	if err != nil {
		return err
	}
	_, err = io.Copy(file, response.Body)
	return errors.Join(err, file.Close())
}
