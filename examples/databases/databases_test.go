// Package databases tests well-known databases and logs on disks that lose power. Their files and tables are small, so
// that they often begin new ones. docs/findings.md has the results.
package databases

import "flag"

var syncs = flag.Bool("syncs", true, "false turns off the syncs of pebble, SQLite and badger, so that they fail")
