package server

import (
	"regexp"
	"runtime/debug"
)

// release is the version of this source. The Makefile reads it from here.
const release = "v1.5.0"

// Version returns the version of Ringraft, such as v1.2.0. If the program was built from a commit
// that does not have this tag, the commit follows: v1.2.0+3f2a9c1b.
func Version() string {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return release
	}
	return versionOf(build)
}

func versionOf(build *debug.BuildInfo) string {
	if build.Main.Path != "github.com/ringraft/ringraft" || build.Main.Version == release {
		return release
	}
	for _, s := range build.Settings {
		if s.Key == "vcs.revision" {
			return release + "+" + s.Value[:min(len(s.Value), 8)]
		}
	}
	// go install with @commit records only a pseudo-version, which ends with a time and the commit.
	if m := regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{8})[0-9a-f]{4}$`).FindStringSubmatch(build.Main.Version); m != nil {
		return release + "+" + m[1]
	}
	return release
}
