package client

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestQuotesAndCommentsAreNotPartOfAKey(t *testing.T) {
	file := filepath.Join(t.TempDir(), "credentials")
	for _, test := range []struct{ value, secret, problem string }{
		{"\"s/=\"", "s/=", ""},
		{"'s/='", "s/=", ""},
		{"s # old", "s", ""},
		{"s\t; old", "s", ""},
		{"\"s\" # the \"old\" key", "s", ""},
		{"\"s\"#old", "s", ""},
		{"\"a #b\"", "a #b", ""},
		{"a#b;c", "a#b;c", ""},
		{"#a", "#a", ""},
		{"a\"b", "a\"b", ""},
		{"'\"a\" #b'", "\"a\" #b", ""},
		{"a b", "a b", ""},
		{"\"hidden", "", "line 3"},
		{"\"hidden\" x", "", "line 3"},
		{"\u201chidden\u201d", "", "line 3"},
		{"s\x00", "", "UTF-16"},
	} {
		text := "\ufeff[default] # ours\r\nAWS_ACCESS_KEY_ID: 'A'\r\naws_secret_access_key = " + test.value +
			"\r\naws_session_token = #none\r\n[other]\r\naws_access_key_id='\r\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		keys, err := readKeys(file, "default")
		if test.problem == "" && keys != (Keys{"A", test.secret, ""}) ||
			test.problem != "" && (err == nil || !strings.Contains(err.Error(), test.problem)) {
			t.Errorf("%q: got %v, %v", test.value, keys, err)
		}
	}
}
