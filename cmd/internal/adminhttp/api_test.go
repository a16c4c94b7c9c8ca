package adminhttp

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/epoch"
	"github.com/rondokv/rondo/cmd/internal/adminapi"
)

// Admin commands are accepted from this machine, and from clients with the password if there is one. Web pages cannot send them.
func TestAuthorization(t *testing.T) {
	for _, tc := range []struct {
		from, set, given string
		header, may      bool
	}{
		{"127.0.0.1:9", "", "", true, true},
		{"[::1]:9", "secret", "", true, true},
		{"127.0.0.1:9", "", "", false, false},
		{"10.0.0.7:9", "", "", true, false},
		{"10.0.0.7:9", "", "secret", true, false},
		{"10.0.0.7:9", "secret", "", true, false},
		{"10.0.0.7:9", "secret", "other", true, false},
		{"10.0.0.7:9", "secret", "secret", true, true},
		{"10.0.0.7:9", "secret", "secret", false, false},
	} {
		api := New(Options{IsPassword: func(text string) bool { return text == tc.set }})
		r := httptest.NewRequest(http.MethodPost, "/admin/order", strings.NewReader(`{"action":"abort"}`))
		r.RemoteAddr = tc.from
		if tc.header {
			r.Header.Set(adminapi.Header, "1")
		}
		if tc.given != "" {
			r.Header.Set("Authorization", "Bearer "+tc.given)
		}
		w := httptest.NewRecorder()
		api.postChange(w, r)
		if may := w.Code != http.StatusForbidden; may != tc.may {
			t.Errorf("%+v: %d %s", tc, w.Code, w.Body)
		}
	}
}

// Refusals do not contain names of packages.
func TestRefusalReason(t *testing.T) {
	for text, want := range map[string]string{
		"ring: bad change: node abcdef0123456789 is alive: it can leave, with its data": "node abcdef0123456789 is alive: it can leave, with its data",
		"survivors do not answer: abcdef0123456789":                                     "survivors do not answer: abcdef0123456789",
		"ring: the last node cannot go":                                                 "the last node cannot go",
	} {
		if got := refusalReason(epoch.Outcome{Code: epoch.CodeRefused, Text: text}); got != want {
			t.Errorf("%q: %q", text, got)
		}
	}
	if got := refusalReason(epoch.Outcome{Code: epoch.CodeLoss, Text: "ring: data may be lost: a majority"}); got != "a majority" {
		t.Errorf("%q", got)
	}
}
