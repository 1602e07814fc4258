package deploy

import (
	"bytes"
	"crypto/x509"
	"debug/elf"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/server"
)

var platformsFlag = flag.String("platforms", "", "run make release for these Linux `PLATFORMS`, which replaces the folder dist")

const distDir = "../../dist/"

// TestReleaseCanBePulled runs make release with a registry on loopback. It pulls the images and the chart back, and runs the images of
// this machine's architecture.
func TestReleaseCanBePulled(t *testing.T) {
	t.Parallel()
	if *platformsFlag == "" {
		t.Skip("builds a release: run .ci/run release")
	}
	registry := startRegistry(t) + "/team"
	version, _, _ := strings.Cut(strings.TrimPrefix(server.Version(), "v"), "+")
	name := registry + "/ringraft:" + version
	command(t, "make", "-C", "../..", "release", "REGISTRY="+registry, "PLATFORMS="+*platformsFlag)

	checkChecksums(t)
	checkPulledChart(t, registry, version, name)
	for platform := range strings.FieldsSeq(*platformsFlag) {
		arch := strings.TrimPrefix(platform, "linux/")
		checkPackages(t, version, arch)
		checkSBOM(t, arch)
		for _, variant := range []struct{ suffix, user, command, dataOwner string }{
			{"", "65532:65532", "server", "65532:65532"},
			{"-redis", "0:65532", "redis-server", "999:999"},
		} {
			t.Run(arch+variant.suffix, func(t *testing.T) {
				image := pullImage(t, name+variant.suffix, arch)
				if image.Config.User != variant.user || !slices.Equal(image.Config.Cmd, []string{variant.command}) {
					t.Errorf("the image has %+v; want %+v", image.Config, variant)
				}
				image.checkFiles(arch)
				if arch == runtime.GOARCH {
					image.checkServes(variant.dataOwner)
				}
			})
		}
	}
}

func startRegistry(t *testing.T) (address string) {
	t.Helper()
	address = cluster.Localhost + ":" + cluster.FreePort(t)
	root := systemRoot{t, t.TempDir()}
	root.write("config.yaml", fmt.Sprintf("{version: 0.1, storage: {filesystem: {rootdirectory: %q}}, http: {addr: %q}}", root.dir, address))
	registry := cluster.Run(t, exec.Command("docker-registry", "serve", filepath.Join(root.dir, "config.yaml")))
	err := registry.AwaitLog(time.Minute, "listening on")
	if err != nil {
		t.Fatal(err)
	}
	return address
}

func checkChecksums(t *testing.T) {
	t.Helper()
	report := outputOf(t, "env", "-C", distDir, "LC_ALL=C", "sha256sum", "--check", "--strict", "SHA256SUMS")
	for file := range strings.FieldsSeq(outputOf(t, "ls", distDir)) {
		if file != "SHA256SUMS" && !strings.Contains(report, file+": OK") {
			t.Errorf("%s has no checksum", file)
		}
	}
}

func checkPulledChart(t *testing.T, registry, version, image string) {
	t.Helper()
	dir := t.TempDir()
	command(t, "helm", "pull", "--plain-http", "oci://"+registry+"/charts/ringraft", "--version", version, "--destination", dir)
	chart := filepath.Join(dir, "ringraft-"+version+".tgz")
	command(t, "cmp", chart, distDir+filepath.Base(chart))
	manifests := outputOf(t, "helm", "template", "ringraft", chart)
	containers := strings.Count(manifests, " image: ")
	released := strings.Count(manifests, image)
	if containers == 0 || released != containers {
		t.Errorf("%d of the chart's %d containers have the image %s", released, containers, image)
	}
}

func checkPackages(t *testing.T, version, arch string) {
	t.Helper()
	dir := t.TempDir()
	command(t, "dpkg-deb", "--extract", distDir+"ringraft_"+version+"_"+arch+".deb", dir)
	command(t, "cmp", dir+"/usr/bin/ringraft", distDir+"ringraft-linux-"+arch)
	rpmArch := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[arch]
	command(t, "test", "-s", distDir+"ringraft-"+version+"-1."+rpmArch+".rpm")
}

func checkSBOM(t *testing.T, arch string) {
	t.Helper()
	var sbom struct {
		Packages []struct {
			Name         string
			ExternalRefs []struct{ ReferenceLocator string }
		}
	}
	readJSON(t, distDir+"ringraft-linux-"+arch+".spdx.json", &sbom)
	references := map[string]string{}
	for _, p := range sbom.Packages {
		references[p.Name] += fmt.Sprint(p.ExternalRefs)
	}
	for name, want := range map[string]string{
		"github.com/hashicorp/raft": "pkg:golang/",
		"stdlib":                    "pkg:golang/",
		"valkey-tools":              "arch=" + arch,
		"libc6":                     "distro=debian-",
	} {
		if !strings.Contains(references[name], want) {
			t.Errorf("the SBOM for %s lists %s as %q; want %q in it", arch, name, references[name], want)
		}
	}
}

// pulledImage has the files and the OCI configuration of an image.
type pulledImage struct {
	systemRoot
	Config struct {
		User                 string
		Env, Entrypoint, Cmd []string
	}
}

func pullImage(t *testing.T, name, arch string) pulledImage {
	t.Helper()
	blobs := t.TempDir()
	command(t, "skopeo", "--insecure-policy", "--override-arch", arch, "copy", "--src-tls-verify=false", "docker://"+name, "dir:"+blobs)
	blob := func(digest string) string { return filepath.Join(blobs, strings.TrimPrefix(digest, "sha256:")) }
	var manifest struct {
		Config struct{ Digest string }
		Layers []struct{ Digest string }
	}
	readJSON(t, filepath.Join(blobs, "manifest.json"), &manifest)
	image := pulledImage{systemRoot: systemRoot{t, t.TempDir()}}
	readJSON(t, blob(manifest.Config.Digest), &image)
	for _, layer := range manifest.Layers {
		command(t, "tar", "-xf", blob(layer.Digest), "-C", image.dir)
	}
	return image
}

func (i pulledImage) checkFiles(arch string) {
	t := i.t
	command(t, "cmp", i.dir+"/ringraft", distDir+"ringraft-linux-"+arch)
	want := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch]
	for _, path := range []string{"/ringraft", "/bin/sh", "/usr/bin/valkey-cli", "/usr/bin/setpriv"} {
		program, err := elf.NewFile(strings.NewReader(i.read(path)))
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		if program.Machine != want {
			t.Errorf("%s is for %v; want %v", path, program.Machine, want)
		}
	}
	hasCAs := x509.NewCertPool().AppendCertsFromPEM([]byte(i.read("/etc/ssl/certs/ca-certificates.crt")))
	if !hasCAs {
		t.Error("the image has no CA certificates")
	}
}

// start runs the image's default command as its user, in new network and mount namespaces.
func (i pulledImage) start(env []string) *cluster.Process {
	const script = `ip link set lo up
		touch dev/null
		mount --bind /dev/null dev/null
		mount -t proc proc proc
		exec "$@"`
	cmd := exec.Command("unshare", "--net", "--mount", "sh", "-ec", script, "sh", "chroot", "--userspec="+i.Config.User, ".")
	cmd.Args = slices.Concat(cmd.Args, i.Config.Entrypoint, i.Config.Cmd)
	cmd.Dir = i.dir
	cmd.Env = env
	return cluster.Run(i.t, cmd)
}

func (i pulledImage) checkServes(dataOwner string) {
	t := i.t
	const password = "the-password-of-this-test"
	env := slices.Concat(i.Config.Env, []string{"RINGRAFT_REQUIREPASS=" + password, "REDISCLI_AUTH=" + password})
	container := i.start(env)
	// Until the first line of the log, nsenter could end up outside of the container.
	err := container.AwaitLog(time.Minute, "INFO")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ line, want string }{
		{"redis-cli set greeting hello", "OK"},
		{"redis-cli get greeting | awk '{print $1}'", "hello"},
		{"stat -c %u:%g /data/node", dataOwner},
		{"su redis -c id", "uid=999(redis) gid=999(redis) groups=999(redis)"},
		{"dpkg --audit && apt-get -qq check", ""},
	} {
		err = container.Await(time.Minute, func() error {
			cmd := exec.Command("nsenter", "--target", strconv.Itoa(container.Pid()), "--net", "--mount", "--root", "--wd", "sh", "-c", c.line)
			cmd.Env = env
			got, err := cmd.CombinedOutput()
			if err != nil || string(bytes.TrimSpace(got)) != c.want {
				return fmt.Errorf("%s: %q, %v; want %q", c.line, got, err, c.want)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	code, err := container.Stop(time.Minute)
	if code != 0 || err != nil {
		t.Errorf("the container ends with %d, %v; want 0\n%s", code, err, container.Log())
	}
}

func outputOf(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return string(out)
}

func readJSON(t *testing.T, path string, value any) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	err = json.Unmarshal(text, value)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
}
