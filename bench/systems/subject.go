package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A system is a package with planted bugs.
type system struct {
	name     string
	dir      string
	test     string // the name of its search
	variable string // selects the bug
	combines bool   // it can have several bugs at once
}

// A subject is a system with one bug switched on, and a row of the table.
type subject struct {
	system
	bug string
}

// noBug stands for the correct system.
const noBug = "none"

func (s subject) String() string { return s.name + "/" + s.bug }

// env returns the variable that plants the bug.
func (s subject) env() string {
	if s.bug == noBug {
		return s.variable + "="
	}
	return s.variable + "=" + s.bug
}

func systemOf(root, name string) system {
	if name == "zoo" {
		return system{name: name, dir: filepath.Join(root, "bench", "zoo"), test: "TestExplore", variable: "ZOO_BUG", combines: true}
	}
	return system{name: name, dir: filepath.Join(root, "bench", "systems", "internal", name), test: "TestSearch", variable: "BUG"}
}

// bugs returns the first column of the system's tables, without their headings.
func (s system) bugs() (names []string, err error) {
	entries, _ := os.ReadDir(s.dir) // no directory has no bugs
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".tsv" {
			continue
		}
		table, err := os.ReadFile(filepath.Join(s.dir, e.Name()))
		if err != nil {
			return nil, err
		}
		for _, row := range slices.Collect(strings.Lines(string(table)))[1:] {
			name, _, _ := strings.Cut(row, "\t")
			names = append(names, name)
		}
	}
	if names == nil {
		return nil, fmt.Errorf("no system is called %q: name zoo, or a directory of bench/systems/internal", s.name)
	}
	return names, nil
}

// check returns an error unless the system can plant a bug, or a list of them with commas.
func (s system) check(list string, known []string) error {
	bugs := []string{list}
	if s.combines {
		bugs = strings.Split(list, ",")
	}
	for _, bug := range bugs {
		if !slices.Contains(known, bug) {
			return fmt.Errorf("%s has no bug called %q: name one of %s", s.name, bug, strings.Join(known, ", "))
		}
	}
	return nil
}

// subjectsOf expands arguments of the form SYSTEM/BUG and SYSTEM. The latter stands for the correct system, and then each bug.
func subjectsOf(root string, args []string) (subjects []subject, err error) {
	for _, arg := range args {
		name, bug, hasBug := strings.Cut(arg, "/")
		s := systemOf(root, name)
		bugs, err := s.bugs()
		if err != nil {
			return nil, err
		}
		bugs = slices.Insert(bugs, 0, noBug)
		if hasBug {
			if err := s.check(bug, bugs); err != nil {
				return nil, err
			}
			bugs = []string{bug}
		}
		for _, bug := range bugs {
			subjects = append(subjects, subject{s, bug})
		}
	}
	return subjects, nil
}
