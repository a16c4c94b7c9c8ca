package adminapi

import (
	"net/http"
	"net/url"
	"strings"
)

// SetCredentials adds a login to a request. The password of a user without a name, which is the default user, is a bearer token, as all
// releases expect it. A named user is sent with basic authentication, which allows no colon in the name.
func SetCredentials(r *http.Request, user, password string) {
	switch {
	case user != "":
		r.SetBasicAuth(strings.NewReplacer("%", "%25", ":", "%3A").Replace(user), password)
	case password != "":
		r.Header.Set("Authorization", "Bearer "+password)
	}
}

// Credentials returns what SetCredentials has added.
func Credentials(r *http.Request) (user, password string) {
	user, password, basic := r.BasicAuth()
	if !basic {
		return "", strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	}
	if unescaped, err := url.PathUnescape(user); err == nil {
		user = unescaped
	}
	return user, password
}
