package client

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// serve answers each call by what `answer` says for its number, from 0 on.
func serve(t *testing.T, answer func(n int, w http.ResponseWriter, r *http.Request)) (*Client, *int) {
	t.Helper()
	calls := new(int)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		*calls++
		answer(*calls-1, w, r)
	}))
	t.Cleanup(server.Close)
	c, err := New(Config{Endpoint: server.URL, Region: "us-east-1", Keys: func() (Keys, error) { return Keys{"a", "b", ""}, nil }})
	if err != nil {
		t.Fatal(err)
	}
	return c, calls
}

func TestWhoIsBusyIsAskedAgainAndWhoRefusesIsNot(t *testing.T) {
	for _, test := range []struct {
		status, calls int
	}{{http.StatusServiceUnavailable, 2}, {http.StatusTooManyRequests, 2}, {http.StatusBadRequest, 1}, {http.StatusInternalServerError, 1}} {
		c, calls := serve(t, func(n int, w http.ResponseWriter, _ *http.Request) {
			if n == 0 {
				w.WriteHeader(test.status)
			}
		})
		err := c.Do(context.Background(), "POST", "/", map[string]int{}, nil)
		if *calls != test.calls || (err == nil) != (test.calls == 2) {
			t.Errorf("%d: %d calls, %v", test.status, *calls, err)
		}
	}
}

func TestAnotherClockIsSignedBy(t *testing.T) {
	for words, ahead := range map[string]time.Duration{"Signature expired: 1 is now earlier than 2": 3 * time.Hour,
		"Signature not yet current: 2 is still later than 1": -3 * time.Hour} {
		now := time.Now().Add(ahead).UTC()
		c, calls := serve(t, func(_ int, w http.ResponseWriter, r *http.Request) {
			signed, err := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
			if err != nil || signed.Sub(now).Abs() > 5*time.Minute {
				w.Header().Set("Date", now.Format(http.TimeFormat))
				w.WriteHeader(http.StatusForbidden)
				_, _ = w.Write([]byte(`{"message": "` + words + `"}`))
			}
		})
		for range 2 {
			if err := c.Do(context.Background(), "GET", "/", nil, nil); err != nil {
				t.Error(err)
			}
		}
		if *calls != 3 { // the second call knows the time
			t.Errorf("%s: %d calls", words, *calls)
		}
	}
}

func TestARefusalTellsItsReason(t *testing.T) {
	c, _ := serve(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("x-amzn-errortype", "NotFoundException")
		w.WriteHeader(http.StatusNotFound)
		_, _ = w.Write([]byte(`{"message": "There is no such cluster."}`))
	})
	_, err := c.Cluster(context.Background(), "arn:aws:kafka:r:1:cluster/a/b")
	if !IsNotFound(err) || !IsRefusal(err) || !strings.Contains(err.Error(), "no such cluster") {
		t.Errorf("%v", err)
	}
}

func TestAnUncertainChangeIsRepeatedOnlyAtAReplicatedKlammd(t *testing.T) {
	for _, test := range []struct {
		replicated    string
		second, calls int
		uncertain     bool
	}{{"", 200, 1, true}, {"true", 200, 2, false}, {"true", 409, 2, true}} {
		invocations := map[string]bool{}
		c, calls := serve(t, func(_ int, w http.ResponseWriter, r *http.Request) {
			status := http.StatusInternalServerError
			if len(invocations) > 0 {
				status = test.second
			}
			invocations[r.Header.Get("Amz-Sdk-Invocation-Id")] = true
			w.Header().Set("X-Klamm-Replicated", test.replicated)
			w.WriteHeader(status)
		})
		err := c.Do(context.Background(), "POST", "/v1/configurations", nil, nil)
		if *calls != test.calls || IsUncertain(err) != test.uncertain || len(invocations) != 1 || invocations[""] {
			t.Errorf("%+v: %d calls with the IDs %v, error %v", test, *calls, invocations, err)
		}
	}
}
