package client

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// FindKeys looks where the klamm command does: in the file given or KLAMM_CREDENTIALS_FILE, in AWS's environment
// variables, in AWS's shared credentials file. It looks once, with the first call.
func FindKeys(file, profile string) func() (Keys, error) {
	return sync.OnceValues(func() (Keys, error) { return findKeys(file, profile) })
}

func findKeys(file, profile string) (Keys, error) {
	asked := profile != ""
	if file == "" {
		file = os.Getenv("KLAMM_CREDENTIALS_FILE")
	}
	for _, name := range []string{"AWS_DEFAULT_PROFILE", "AWS_PROFILE"} {
		if profile == "" {
			profile = os.Getenv(name)
		}
	}
	asked = asked || profile != ""
	if profile == "" {
		profile = "default"
	}
	if file != "" {
		return readKeys(file, profile)
	}
	keys := Keys{os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY"), os.Getenv("AWS_SESSION_TOKEN")}
	if !asked && (keys.AccessKey != "" || keys.SecretKey != "") {
		return whole(keys, "the environment")
	}
	if file = os.Getenv("AWS_SHARED_CREDENTIALS_FILE"); file == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return Keys{}, errors.New("no credentials found: set access_key and secret_key, or credentials_file")
		}
		file = filepath.Join(home, ".aws/credentials")
	}
	return readKeys(file, profile)
}

func whole(keys Keys, where string) (Keys, error) {
	if keys.AccessKey == "" || keys.SecretKey == "" {
		return Keys{}, fmt.Errorf("the credentials in %s are incomplete: the access key ID or the secret access key is missing", where)
	}
	return keys, nil
}

// readKeys reads one section of a file in AWS's format.
func readKeys(file, profile string) (Keys, error) {
	in, err := os.Open(file)
	if err != nil {
		return Keys{}, fmt.Errorf("cannot read the credentials file: %w", err)
	}
	defer in.Close()
	var keys Keys
	fields := map[string]*string{"aws_access_key_id": &keys.AccessKey, "aws_secret_access_key": &keys.SecretKey,
		"aws_session_token": &keys.SessionToken}
	section, found := "", false
	for lines := bufio.NewScanner(in); lines.Scan(); {
		line := strings.TrimSpace(lines.Text())
		if strings.HasPrefix(line, "[") {
			section = strings.TrimSpace(strings.Trim(line, "[]"))
			found = found || section == profile
		}
		at := strings.IndexAny(line, "=:")
		if section != profile || at < 0 || strings.ContainsAny(line[:1], "#;[") {
			continue
		}
		if field := fields[strings.ToLower(strings.TrimSpace(line[:at]))]; field != nil {
			*field = strings.TrimSpace(line[at+1:])
		}
	}
	if !found {
		return Keys{}, fmt.Errorf("the credentials file %s has no profile [%s]", file, profile)
	}
	return whole(keys, file)
}
