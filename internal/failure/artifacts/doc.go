// Package artifacts keeps what a run leaves for people to read. Each test binary
// has one directory for its files, below the one that [artifacts] of
// distributed.toml names, or below dist/artifacts in the user's cache directory. The
// directory has mode 0700 and is made with the first file. A run that passes removes
// its directory, unless keep is "always".
//
// # Files
//
//   - events.jsonl: what the test binary did, and when. Package events has the
//     schema. The file is there 10 ms after the first test has its cluster, so a test
//     binary that is killed leaves what it had recorded.
//   - merged.log: what nodes and dist have said, in the order of time, with
//     node-2:raft in the place of an address.
//   - TEST.NODE.log: the log of a node. Of a log of more than 8 MiB, the first and
//     the last 4 MiB.
//   - TEST.stacks.txt: the goroutines of the nodes, from the end of a test that had
//     failed, or from shortly before -timeout.
//   - TEST.NODE.dir: the regular files of the node's directory, up to 64 MiB, if
//     dirs is true.
//   - facts.json: the limits of the machine, and the configuration in force with its
//     sources. Nothing else of the environment is in it, and neither the args nor the env
//     of programs, which may have secrets.
//
// Every name can be uploaded from CI and unpacked on Windows and macOS. In a node's directory, a
// character that is refused there becomes %XX: a:b is kept as a%3Ab. A reserved name such as NUL gets
// a leading underscore, a long one loses its middle, and one that differs from another only in case
// gets a number.
//
// A full disk, or a directory that cannot be made, ends the recording. No test fails for
// that. The test's log has the reason where the directory would be named.
//
// # How long runs are kept
//
// A new run removes the oldest ones, so that there are at most 20 runs and 100 MiB. A run
// of the last hour stays, and so does one that still goes on.
//
// Only a directory that dist has marked is removed. The marker is an empty file with the directory's
// own name after a dot, so a run that has been renamed stays.
package artifacts
