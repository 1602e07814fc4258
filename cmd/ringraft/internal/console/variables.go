package console

import (
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// This file finds mistyped environment variables. Kubernetes and Docker's links set variables for each service. If its name begins
// with ringraft, they look like ours.

const envPrefix = "RINGRAFT_"

// otherVariables are read by other commands than server, or set for the programs that those run.
const otherVariables = "ENDPOINTS USER SECRET TIMEOUT IDENTITY TO TO_PASSWORD WEBHOOK_SECRET LOCK TOKEN QUEUE JOB ATTEMPT ORACLE"

// serviceVariable matches names such as RINGRAFT_SERVICE_HOST and RINGRAFT_PORT_6379_TCP_ADDR.
var serviceVariable = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_.+)?|PORT_\d+_(TCP|UDP|SCTP)(_.+)?)$`)

// UnknownVariable is a variable RINGRAFT_… that no command reads.
type UnknownVariable struct {
	Name       string
	Suggestion string // " (did you mean …?)", or ""
}

// UnknownVariables returns them in the order of the environment.
func (con *Console) UnknownVariables(serverFlags []cli.Flag) (unknown []UnknownVariable) {
	if con.Environ == nil {
		return nil
	}
	var known []string
	for _, f := range serverFlags {
		known = append(known, EnvName(f.Names()[0]))
	}
	for name := range strings.FieldsSeq(otherVariables) {
		known = append(known, envPrefix+name)
	}
	for _, entry := range con.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, envPrefix) && !slices.Contains(known, name) && !con.describesService(name, value) {
			unknown = append(unknown, UnknownVariable{name, suggestion(strings.ToUpper(name), known)})
		}
	}
	return unknown
}

func (con *Console) describesService(name, value string) bool {
	if isLinkPort(name, value) || serviceVariable.MatchString(name) {
		return true
	}
	// A link of Docker also has ALIAS_NAME, and ALIAS_ENV_… for each variable of the other container.
	alias, _, found := strings.Cut(name, "_ENV_")
	if !found {
		alias, found = strings.CutSuffix(name, "_NAME")
	}
	port, _ := con.LookupEnv(alias + "_PORT")
	return found && isLinkPort(alias+"_PORT", port)
}

// isLinkPort reports whether a variable is like RINGRAFT_PORT=tcp://10.0.0.1:6379.
func isLinkPort(name, value string) bool {
	return strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://")
}
