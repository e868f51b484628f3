package client

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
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

var (
	lineEnd      = regexp.MustCompile(`\r\n?|\n`)
	openingQuote = regexp.MustCompile(`^["'“„‘]`)
	quotedValue  = regexp.MustCompile(`^(?:"(.*?)"|'(.*?)')\s*(?:[#;].*)?$`)
	comment      = regexp.MustCompile(`(^[#;](\s|$)|\s[#;]).*`)
)

// trimText also removes no-break spaces and a byte order mark.
func trimText(text string) string {
	return strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
}

// parseValue removes quotes and a comment. It returns false for an unclosed or typographic quote.
func parseValue(text string) (string, bool) {
	if parts := quotedValue.FindStringSubmatch(text); parts != nil {
		return parts[1] + parts[2], true
	}
	return trimText(comment.ReplaceAllString(text, "")), !openingQuote.MatchString(text)
}

// setKey ignores other settings. It returns false if the value is malformed.
func (k *Keys) setKey(name, text string) bool {
	field := map[string]*string{"aws_access_key_id": &k.AccessKey, "aws_secret_access_key": &k.SecretKey,
		"aws_session_token": &k.SessionToken, "aws_security_token": &k.SessionToken}[strings.ToLower(name)]
	if field == nil || field == &k.SessionToken && strings.IndexAny(text, "#;") == 0 {
		return true
	}
	value, ok := parseValue(text)
	*field = cmp.Or(value, *field)
	return ok
}

// readKeys reads one section of a file in AWS's format, which api/aws/credentials.h describes.
func readKeys(file, profile string) (Keys, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return Keys{}, fmt.Errorf("cannot read the credentials file: %w", err)
	}
	if strings.ContainsRune(string(text), 0) {
		return Keys{}, fmt.Errorf("the credentials file %s is UTF-16 or binary; save it as UTF-8", file)
	}
	var own, shared Keys
	var section *Keys
	found := false
	for i, line := range lineEnd.Split(string(text), -1) {
		line = trimText(line)
		if strings.HasPrefix(line, "[") {
			name, _, _ := strings.Cut(line[1:], "]")
			if section = nil; trimText(name) == profile {
				section, found = &own, true
			} else if trimText(name) == "DEFAULT" {
				section = &shared
			}
		}
		at := strings.IndexAny(line, "=:")
		if section != nil && at >= 0 && !section.setKey(trimText(line[:at]), trimText(line[at+1:])) {
			return Keys{}, fmt.Errorf("line %d of %s has an unclosed or typographic quote, or text after the quotes", i+1, file)
		}
	}
	if !found {
		return Keys{}, fmt.Errorf("the credentials file %s has no profile [%s]", file, profile)
	}
	return whole(Keys{cmp.Or(own.AccessKey, shared.AccessKey), cmp.Or(own.SecretKey, shared.SecretKey),
		cmp.Or(own.SessionToken, shared.SessionToken)}, file)
}
