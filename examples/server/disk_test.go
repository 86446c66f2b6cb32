package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDiskKeepsTheLatestSaveAndRefusesADamagedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state")
	d, err := openDisk(path)
	require.NoError(t, err)
	d.Save([]byte("older"), nil)
	d.Save([]byte("state"), []byte("snapshot"))

	d, err = openDisk(path)
	require.NoError(t, err)
	require.Equal(t, "state", string(d.ReadRaftState()))
	require.Equal(t, "snapshot", string(d.ReadSnapshot()))

	require.NoError(t, os.Truncate(path, headerSize+2))
	_, err = openDisk(path)
	require.ErrorContains(t, err, "the file is damaged")
}
