// Command parse reads Docker's files with Docker's own parsers, and prints them as JSON.
//
//	parse compose FILE...          the project that `docker compose` makes of the files, every value resolved
//	parse dockerfile FILE          its stages; what `docker build --check` would warn of is an error
//	parse context DIRECTORY        the files that `docker build DIRECTORY` gets to see, .dockerignore applied
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/linter"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: parse compose FILE... | dockerfile FILE | context DIRECTORY")
		os.Exit(2)
	}
	parse := map[string]func([]string) (any, error){"compose": compose, "dockerfile": dockerfile, "context": files}[os.Args[1]]
	if parse == nil {
		fmt.Fprintf(os.Stderr, "parse: unknown kind %q\n", os.Args[1])
		os.Exit(2)
	}
	parsed, err := parse(os.Args[2:])
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(parsed)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func compose(paths []string) (any, error) {
	options, err := cli.NewProjectOptions(paths, cli.WithOsEnv, cli.WithDotEnv, cli.WithProfiles([]string{"*"}))
	if err != nil {
		return nil, err
	}
	return options.LoadProject(context.Background())
}

// A build stage: the instructions that create its files, and the settings that a container starts with.
type stage struct {
	Name        string
	From        string
	Steps       []step
	User        string
	Workdir     string
	Volumes     []string
	Entrypoint  []string
	Command     []string
	Healthcheck []string
}

// An instruction of a stage. Variables are not expanded.
type step struct {
	Kind string
	// run: the command. copy: the sources, then the destination. env: NAME=VALUE pairs.
	Arguments []string
	// copy: the source stage, or "" for the build context.
	From string
	// The instruction as written, including its flags.
	Text string
}

func dockerfile(paths []string) (any, error) {
	file, err := os.Open(paths[0])
	if err != nil {
		return nil, err
	}
	defer file.Close()
	tree, err := parser.Parse(file)
	if err != nil {
		return nil, err
	}
	var warnings []error
	for _, warning := range tree.Warnings {
		warnings = append(warnings, errors.New(warning.Short))
	}
	warn := func(rule, _, _, text string, at []parser.Range) {
		line := 0
		if len(at) > 0 {
			line = at[0].Start.Line
		}
		warnings = append(warnings, fmt.Errorf("%s:%d: %s: %s", paths[0], line, rule, text))
	}
	parsed, _, err := instructions.Parse(tree.AST, linter.New(&linter.Config{Warn: warn}))
	if err != nil {
		return nil, err
	}
	var stages []stage
	for _, each := range parsed {
		stages = append(stages, started(each))
	}
	return stages, errors.Join(warnings...)
}

func started(parsed instructions.Stage) stage {
	out := stage{Name: parsed.Name, From: parsed.BaseName}
	for _, command := range parsed.Commands {
		next := step{Kind: strings.ToLower(command.Name()), Text: fmt.Sprint(command)}
		switch command := command.(type) {
		case *instructions.RunCommand:
			next.Arguments = command.CmdLine
			if command.PrependShell {
				next.Arguments = []string{"/bin/sh", "-c", strings.Join(command.CmdLine, " ")}
			}
		case *instructions.CopyCommand:
			next.Arguments, next.From = append(command.SourcePaths, command.DestPath), command.From
		case *instructions.EnvCommand:
			for _, pair := range command.Env {
				next.Arguments = append(next.Arguments, pair.Key+"="+pair.Value)
			}
		case *instructions.UserCommand:
			out.User = command.User
		case *instructions.WorkdirCommand:
			out.Workdir = command.Path
		case *instructions.VolumeCommand:
			out.Volumes = append(out.Volumes, command.Volumes...)
		case *instructions.EntrypointCommand:
			out.Entrypoint = command.CmdLine
		case *instructions.CmdCommand:
			out.Command = command.CmdLine
		case *instructions.HealthCheckCommand:
			out.Healthcheck = command.Health.Test
		}
		out.Steps = append(out.Steps, next)
	}
	return out
}

func files(paths []string) (any, error) {
	ignore, err := os.Open(filepath.Join(paths[0], ".dockerignore"))
	if err != nil {
		return nil, err
	}
	defer ignore.Close()
	patterns, err := ignorefile.ReadAll(ignore)
	if err != nil {
		return nil, err
	}
	matcher, err := patternmatcher.New(patterns)
	if err != nil {
		return nil, err
	}
	seen := []string{}
	err = filepath.WalkDir(paths[0], func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(paths[0], path)
		if err != nil || name == "." {
			return err
		}
		// What is built stands in no repository, and is much to walk through.
		if entry.IsDir() && (name == "target" || name == ".git" || name == ".dev") {
			return fs.SkipDir
		}
		ignored, err := matcher.MatchesOrParentMatches(name)
		if !ignored && !entry.IsDir() {
			seen = append(seen, name)
		}
		return err
	})
	return seen, err
}
