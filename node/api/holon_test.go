package api

import (
	"net/http"
	"testing"

	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/node/api/rbac"
	"holon/node/internal/kube/route"
)

// withRows is a backend that brings rows, as that of a node does.
type withRows struct {
	*memory
	rows []route.Row
}

func (b withRows) Routes() []route.Row { return b.rows }

func TestAFeaturesRowIsServedWithItsRightAndItsErrors(t *testing.T) {
	type greeting struct{ Text string }
	greet := route.JSONOver(greeting{"hello"}, func(c *route.Call, g greeting) (greeting, error) {
		if _, hurried := c.Context().Deadline(); !hurried {
			g.Text += ", at last"
		}
		return greeting{g.Text + ", " + c.Name()}, map[string]error{"nobody": holonv1.ErrNotFound, "busy": holonv1.ErrBusy}[c.Name()]
	})
	const path = holonPath + "greetings/"
	f := serve(t, func(c *Config) {
		c.Backend = withRows{c.Backend.(*memory), []route.Row{
			{Method: "POST", Path: path + "plain/{namespace}/{name}", Serve: greet},
			{
				Method: "POST", Path: path + "own/{namespace}/{name}", Serve: greet, Code: http.StatusCreated, MayBeEmpty: true, Unreadable: route.Discreetly,
				Lasts: route.Always, Errors: route.OfClaim, Right: func(segments []string) rbac.Request { return access.ExecIn(segments[2]) },
			},
		}}
	})
	f.do("POST", path+"plain/default/al", `{"Text":"hi"}`).want(t, 200, `"hi, al"`)
	f.do("POST", path+"plain/default/al", "").want(t, 400, "the body cannot be read")
	f.do("POST", path+"plain/default/nobody", "{}").want(t, 404, "greetings.holon.dev")
	f.do("POST", path+"plain/default/busy", "{}").want(t, 429)
	f.do("POST", path+"own/default/al", "").want(t, 201, `"hello, at last, al"`)
	f.do("POST", path+"own/default/al", "[").want(t, 400, "is not the JSON object")
	f.do("POST", path+"own/default/nobody", "").want(t, 404, "persistentvolumeclaims")

	f.bind("default", "ed", "edit", "ed")
	ed := f.as("ed")
	f.doWith(ed, "POST", path+"plain/default/al", "{}").want(t, 403, "greetings")
	f.doWith(ed, "POST", path+"own/default/al", "").want(t, 201)
	f.doWith(ed, "POST", path+"own/kube-system/al", "").want(t, 403, "pods/exec")

	// Its rows take the place of those for the released interfaces.
	f.do("GET", holonv1.ImagesPath, "").want(t, 404)
}
