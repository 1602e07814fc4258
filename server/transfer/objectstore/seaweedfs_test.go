package objectstore

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/fakes3"
)

var weed = flag.String("weed", "", "the program of SeaweedFS, see .ci/run s3")

// TestSeaweedFSConforms uses a real store, which also checks signatures.
func TestSeaweedFSConforms(t *testing.T) {
	if *weed == "" {
		t.Skip("needs -weed: run .ci/run s3")
	}
	o := withKeys("AWS_ENDPOINT_URL=" + startSeaweedFS(t))
	createBucket(t, mustOpen(t, "s3://bucket", o).(*s3Store))
	conform(t, func(prefix string) string { return "s3://bucket/" + prefix }, o)

	_, err := read(t.Context(), mustOpen(t, "s3://missing?region=us-east-1", o), "a")
	wantFailure(t, err, "bucket does not exist")
	wrongKey := withKeys("AWS_ENDPOINT_URL="+o.env("AWS_ENDPOINT_URL"), "AWS_SECRET_ACCESS_KEY=wrong")
	for _, err := range tryAll(t.Context(), mustOpen(t, "s3://bucket", wrongKey), "a") {
		wantFailure(t, err, "secret key is wrong")
	}
}

// startSeaweedFS starts a server on loopback, and returns its endpoint.
func startSeaweedFS(t *testing.T) string {
	dir := t.TempDir()
	const users = `{"identities":[{"name":"test","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin","Read","Write","List"]}]}`
	must(t, os.WriteFile(filepath.Join(dir, "s3.json"), fmt.Appendf(nil, users, fakes3.AccessKey, secret), 0o600))
	server := exec.Command(*weed, "-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
		"-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=32", "-filer.localSocket=filer.sock",
		"-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock")
	first := cluster.ReservePorts(t).Base + 1
	for i, service := range []string{"s3", "master", "volume", "filer"} {
		server.Args = append(server.Args, fmt.Sprintf("-%s.port=%d", service, first+2*i), fmt.Sprintf("-%s.port.grpc=%d", service, first+2*i+1))
		t.Cleanup(func() { os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", service, first+2*i+1)) }) // No flag moves it.
	}
	server.Dir = dir
	server.Env = []string{"HOME=" + dir, "TMPDIR=" + dir}
	p := cluster.Run(t, server)
	t.Cleanup(func() { t.Log(cluster.Tail(p.Log())) })
	return fmt.Sprint("http://127.0.0.1:", first)
}

// createBucket tries until the server has started. The library pauses after each refused connection.
func createBucket(t *testing.T, s *s3Store) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for {
		err := s.client.MakeBucket(ctx, s.bucket, minio.MakeBucketOptions{})
		if err == nil || ctx.Err() != nil {
			must(t, err)
			return
		}
	}
}
