package kubernetes_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/testkit/cluster"
)

const release130 = "e0f8e567"

// TestUpgradeFrom130 installs chart and program 1.3.0 as their manual says, and upgrades both in place.
func TestUpgradeFrom130(t *testing.T) {
	t.Parallel()
	n := newNamespace(t)
	shell{}.script(t, `
		git archive --prefix old/ "$2" `+chart+` | tar -x -C "$1"
		`+rig+`/pack.sh ringraft:1.3.0 "$3" >"$1/old/image.tar"
		`+rig+`/load.sh "$1/old/image.tar"`, n.dir, release130, cluster.ProgramAt(t, release130))
	oldManual := shell{}.run(t, "git", "show", release130+":docs/reference/install.md")
	n.follow(t, findBlock(t, oldManual, "ringraft cert ca"))
	r := n.installWithOwnCertificates(t, "old/"+chart, "image.tag=1.3.0,slots=redis,users[1].name=shop,users[1].reads=prices:")
	writes := r.countWrites(t)
	r.script(t, `ringraft user set shop --reads prices: --off --certs certs/user-ops --endpoints "$1:7401" --timeout 1m`, r.serviceHost())

	r.upgrade(t, "--set", "image.tag="+chartVersion(t))
	writes.awaitProgress(t)
	r.awaitCommand(t, "cluster", "upgrade")
	r.runsTheChartsVersion(t)
	r.wantUser(t, user{Name: "shop", Off: true})
}
