package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"holon/node/api/holonv1"
)

func TestOneNodeShowsWhoChangedWhatOnAll(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		const secret, ann = inDefault + "secrets/db", "Impersonate-User: ann"
		step := func(node, code int, request, body string, headers ...string) {
			s.api[node].want(code, request, body, headers...)
			time.Sleep(time.Second)
		}
		step(0, http.StatusCreated, "POST "+inDefault+"secrets", `{"metadata": {"name": "db"}, "stringData": {"password": "hunter2"}}`)
		step(1, http.StatusOK, "PATCH "+secret, `{"stringData": {"password": "hunter3"}}`, mergePatch)
		step(1, http.StatusOK, "PATCH "+secret, `{"stringData": {"password": "hunter3"}}`, mergePatch) // which changes nothing
		step(1, http.StatusOK, "DELETE "+secret+"?dryRun=All", "")
		step(1, http.StatusOK, "GET "+secret, "")
		step(2, http.StatusForbidden, "GET "+secret, "", ann)
		step(2, http.StatusUnprocessableEntity, "PATCH "+secret, `{"metadata": {"labels": {"a": "hunter 4"}}}`, mergePatch)
		step(2, http.StatusOK, "DELETE "+inDefault+"secrets", "", ann, "Impersonate-Group: system:masters")

		want := []string{
			"n1 holon-admin create db 201 []", "n2 holon-admin patch db 200 [data.password]", "n3 ann get db 403 []", "n3 holon-admin patch db 422 []", "n3 ann deletecollection  200 [db]",
		}
		const query = holonv1.AuditPath + "?resource=secrets&name=db"
		var list holonv1.AuditList
		var got []string
		if err := json.Unmarshal([]byte(s.api[0].shows(query)), &list); err != nil {
			t.Fatal(err)
		}
		for _, e := range list.Items {
			got = append(got, fmt.Sprint(e.Node, " ", e.User, " ", e.Verb, " ", e.Name, " ", e.Code, " ", e.Changed))
		}
		if !slices.Equal(got, want) {
			t.Errorf("the record is\n%q, want\n%q", got, want)
		}
		s.api[0].says(http.StatusOK, "!hunter", "GET "+query, "")
		s.api[0].want(http.StatusForbidden, "GET "+query, "", ann)
		s.cutOff(2)
		s.rest()
		s.api[0].shows(query, `"missing":["n3"]`)
	})
}
