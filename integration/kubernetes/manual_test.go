package kubernetes_test

// These tests run the manual's blocks of shell as they are written. They replace only names.

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/fakes3"
)

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// findBlock returns the only block of a page that contains a text.
func findBlock(t *testing.T, page, text string) string {
	t.Helper()
	var blocks []string
	for _, match := range shellBlock.FindAllStringSubmatch(page, -1) {
		if strings.Contains(match[1], text) {
			blocks = append(blocks, match[1])
		}
	}
	if len(blocks) != 1 {
		t.Fatalf("%d blocks of the manual contain %q, want one", len(blocks), text)
	}
	return blocks[0]
}

func manualBlock(t *testing.T, text string) string {
	t.Helper()
	page, err := os.ReadFile(root + "/docs/reference/kubernetes.md")
	if err != nil {
		t.Fatal(err)
	}
	return findBlock(t, string(page), text)
}

// follow runs a block in this namespace. The replacements are pairs of an old and a new text.
func (n namespace) follow(t *testing.T, block string, replacements ...string) string {
	t.Helper()
	replacements = append(replacements, ".default.svc", "."+n.name+".svc", "--namespace default", "--namespace "+n.name)
	return n.script(t, strings.NewReplacer(replacements...).Replace(block))
}

// serveBucket starts an S3 server that pods can reach, writes its keys to credentials.env, and returns a location.
func (n namespace) serveBucket(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", hubAddress+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: fakes3.New(t)}}
	server.Start()
	t.Cleanup(server.Close)
	n.script(t, `printf 'AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n' "$@" >credentials.env`, fakes3.AccessKey, fakes3.SecretKey)
	return "s3://" + fakes3.Bucket + "/prod?endpoint=" + server.URL
}

func TestManual(t *testing.T) {
	t.Parallel()
	n := newNamespace(t)
	location := n.serveBucket(t)
	n.follow(t, manualBlock(t, "ringraft cert ca"))
	n.kubectl(t, "create", "secret", "generic", "ringraft-archive", "--from-env-file=credentials.env")
	r := n.installWithOwnCertificates(t, chart, "archive.secret=ringraft-archive", "archive.location="+location)
	r.awaitHealth(t, 3)
	t.Run("NewCertificate", r.manualRenewsACertificate)
	t.Run("Undo", r.manualUndoesAFlush)
}

func (r *release) manualRenewsACertificate(t *testing.T) {
	r.countWrites(t)
	pods := r.podUIDs(t)
	r.follow(t, manualBlock(t, "--out renewed/"))
	renewed, err := tls.LoadX509KeyPair(r.dir+"/renewed/ringraft-2/tls.crt", r.dir+"/renewed/ringraft-2/tls.key")
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the pod shows its new certificate", func() error {
		conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 10 * time.Second}, "tcp", r.podHost("ringraft-2")+":6379", r.tls)
		if err != nil {
			return err
		}
		defer conn.Close()
		if !conn.ConnectionState().PeerCertificates[0].Equal(renewed.Leaf) {
			return errors.New("it shows another one")
		}
		return nil
	})
	r.awaitHealth(t, 3)
	if r.podUIDs(t) != pods {
		t.Error("a pod was replaced")
	}
}

func (r *release) manualUndoesAFlush(t *testing.T) {
	r.awaitCommand(t, "archive", "status") // it fails while nothing can be restored
	r.awaitReply(t, "OK", "", "", "SET", "jobs:1", "send the mail")
	if reply := r.do("", "", "FLUSHALL"); reply != "OK" {
		t.Fatalf("FLUSHALL gets %s", reply)
	}
	r.countWrites(t)

	block := manualBlock(t, "recovery.args")
	if plan := r.follow(t, block); !strings.Contains(plan, "jobs:1") {
		t.Fatalf("the dry run does not name the flushed key:\n%s", plan)
	}
	r.awaitReply(t, "none", "", "", "TYPE", "jobs:1")
	t.Log(r.follow(t, block, "--dry-run", "--yes"))
	r.awaitReply(t, "send the mail", "", "", "GET", "jobs:1")
}

// The machine's pods start elsewhere, first with their volumes, and then one of them without.
func (r *release) manualMovesPodsOffADeadMachine(t *testing.T) {
	r.awaitHealth(t, 5)
	writes := r.countWrites(t)
	machine := r.machines(t)["ringraft-2"]
	volume := r.field(t, "pvc/data-ringraft-2", ".spec.volumeName")
	r.cutPower(t, machine)
	t.Cleanup(func() { r.kubectl(t, "taint", "node", machine, "node.kubernetes.io/out-of-service-") })

	r.follow(t, manualBlock(t, "out-of-service"), "machine-2", machine)
	r.awaitRest(t, 5)
	writes.awaitProgress(t)

	r.follow(t, manualBlock(t, "kubectl delete pvc"))
	r.awaitRest(t, 5)
	if r.field(t, "pvc/data-ringraft-2", ".spec.volumeName") == volume {
		t.Errorf("the pod still has %s, want an empty volume", volume)
	}
}
