package saved

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
)

// Trust records that the user has chosen to test the code at an absolute path, so that a replay may run it too. The
// record is an empty file in the user's cache, where a download cannot forge it.
func Trust(path string) error {
	marker, err := trustMarker(path)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(marker), 0o700); err != nil {
		return err
	}
	return os.WriteFile(marker, nil, 0o600)
}

// IsTrusted reports whether [Trust] was called for an absolute path.
func IsTrusted(path string) bool {
	marker, err := trustMarker(path)
	if err != nil {
		return false
	}
	_, err = os.Stat(marker)
	return err == nil
}

// trustMarker does not resolve symbolic links: a link to a trusted YAML file would run the scripts beside the link.
func trustMarker(path string) (string, error) { return fileInCache("trusted", path) }

// fileInCache returns the name of the file for a path in a directory of the user's cache.
func fileInCache(dir, path string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	return filepath.Join(cache, "raftcheck", dir, fmt.Sprintf("%x", sha256.Sum256([]byte(path)))), nil
}
