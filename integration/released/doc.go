// Package released has data that the programs of earlier releases have written, for tests that today's code opens all of it. See
// docs/decisions/0035-feature-levels.md.
//
//	testdata/COMMIT/
//	  NAME.tar.zst   the data directories n1, n2 and n3 of a cluster that was killed. See [Witness] for further contents
//	  NAME.txt       what their snapshots and logs hold, see [Contents]
//	  NAME.view      what the program has answered to a client before, see [View]
//	  backup, export what snapshot save and export have written, each with a view
//
// The program in the folder record writes these files. They never change afterwards.
package released
