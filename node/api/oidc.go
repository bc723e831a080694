package api

import (
	"encoding/json"
	"net/http"

	"holon/node/api/access"
)

// issuerRoutes let other programs verify the tokens of ServiceAccounts by themselves.
func issuerRoutes(mux *http.ServeMux, ca *access.CA) {
	if ca == nil {
		return
	}
	serve := func(path, media string, document func() (any, error)) {
		mux.Handle("GET "+path, answerWith(func(w http.ResponseWriter, _ *http.Request) error {
			value, err := document()
			if err != nil {
				return err
			}
			w.Header().Set("Content-Type", media)
			return json.NewEncoder(w).Encode(value)
		}))
	}
	serve(access.DiscoveryPath, typeJSON, func() (any, error) { return access.Discovery(), nil })
	serve(access.KeysPath, "application/jwk-set+json", ca.Keys)
}
