package route

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/node/api/encoding"
)

const (
	typeJSON = runtime.ContentTypeJSON

	// BodyBytesMax is the largest request body, as in Kubernetes.
	BodyBytesMax = 3 << 20
	// bodyRoomMax bounds the room that is made for a body on its length's word.
	bodyRoomMax = 64 << 10
	// bodyTimeout is how long a client may take to send its body.
	bodyTimeout = 30 * time.Second
)

// WriteJSON answers in JSON, whatever the client accepts.
func WriteJSON(w http.ResponseWriter, r *http.Request, code int, body any) {
	var data bytes.Buffer
	encoder := json.NewEncoder(&data)
	if IsTrue(r, "pretty") {
		encoder.SetIndent("", "  ")
	}
	if err := encoder.Encode(body); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", typeJSON)
	w.WriteHeader(code)
	_, _ = w.Write(data.Bytes()) // a client that is gone needs no answer
}

// ReadBody reads a request's body within its bounds of size and time.
func ReadBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	control := http.NewResponseController(w)
	// Not every connection can set deadlines (tests' recorders cannot); the size is bounded anyway.
	_ = control.SetReadDeadline(time.Now().Add(bodyTimeout))
	defer func() { _ = control.SetReadDeadline(time.Time{}) }()
	room := bytes.MinRead + max(min(r.ContentLength, bodyRoomMax), 0)
	body := bytes.NewBuffer(make([]byte, 0, room))
	_, err := body.ReadFrom(http.MaxBytesReader(w, r.Body, BodyBytesMax))
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return nil, apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("limit is %d bytes", tooLarge.Limit))
	case err != nil:
		return nil, apierrors.NewBadRequest("the request body could not be read: " + err.Error())
	}
	if isProtobuf(r.Header.Get("Content-Type")) {
		return body.Bytes(), nil
	}
	return encoding.Text(body.Bytes())
}

// IsTrue reads a boolean of the query as Kubernetes does: whatever is neither 0 nor false is
// true, an empty value, too. Clients spell it in their own languages, Python as True.
func IsTrue(r *http.Request, parameter string) bool { return SaysTrue(r.URL.Query()[parameter]) }

// SaysTrue is IsTrue for the values of a parameter.
func SaysTrue(v []string) bool {
	return len(v) > 0 && v[0] != "0" && !strings.EqualFold(v[0], "false")
}

func isProtobuf(contentType string) bool {
	if contentType == typeJSON { // most are, and parsing allocates
		return false
	}
	media, _, err := mime.ParseMediaType(contentType)
	return err == nil && media == runtime.ContentTypeProtobuf
}
