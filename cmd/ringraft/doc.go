// Ringraft is the command line: it runs nodes, and it talks to them.
//
// This package only lists the commands. They are in the packages below internal, and internal/console has what they share:
// flags, help, output and exit codes. The tests here are those that span several packages.
//
// Invariant: commands, flags and JSON fields of a release stay. The file testdata/surface.txt lists them.
package main
