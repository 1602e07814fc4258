package redisclients

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"
)

// pythonEnvironment returns the interpreter that has the packages of testdata/libraries/requirements.txt.
var pythonEnvironment = sync.OnceValues(func() (string, error) {
	if err := exec.Command("python3", "-c", "import ensurepip").Run(); err != nil {
		return "", fmt.Errorf("%w: python3 with venv", errNotInstalled)
	}
	var messages strings.Builder
	install := exec.Command("../../.ci/venv")
	install.Stderr = &messages
	interpreter, err := install.Output()
	if err != nil {
		return "", fmt.Errorf(".ci/venv: %w\n%s", err, &messages)
	}
	return strings.TrimSpace(string(interpreter)), nil
})

func installPython() error {
	_, err := pythonEnvironment()
	return err
}

func pythonPrograms() []program {
	return []program{{name: "redis-py", install: installPython, work: python("cluster.py"), clients: []client{
		{name: "redis-py", modes: clusterModes, short: clusterModes, activities: []string{"batches"}, errorFree: plannedChanges, waitsOut: []fault{silent}},
	}}}
}

// python returns the work of a program in testdata/libraries.
func python(program string) work {
	return func(until context.Context, address string, j *job) error {
		interpreter, err := pythonEnvironment()
		if err != nil {
			return err
		}
		return script(interpreter, program)(until, address, j)
	}
}
