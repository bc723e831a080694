package kinds

import (
	"cmp"
	"strings"

	certificatesv1 "k8s.io/api/certificates/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/fields"
)

// signingRequestKind is where clients meet approvers and signers, such as cert-manager. holon is none of them.
var signingRequestKind = served(state.SigningRequests, Kind{
	Verbs: allVerbs, Fields: fields.SigningRequest, Selectable: []string{"spec.signerName"},
	Subresources: []Subresource{{"approval", certificatesv1.SchemeGroupVersion.WithKind("CertificateSigningRequest"), partVerbs}},
	Advise: adviceOn(func(r *certificatesv1.CertificateSigningRequest) []string {
		if strings.HasPrefix(r.Spec.SignerName, "kubernetes.io/") {
			return []string{"nothing here signs for " + r.Spec.SignerName + ", so this request gets no certificate; 'holon kubeconfig --user' makes a credential"}
		}
		return nil
	}),
	columns: []metav1.TableColumnDefinition{nameColumn, column("Age"), column("SignerName"), column("Requestor"), column("Condition")},
	row: row(func(r *certificatesv1.CertificateSigningRequest) []any {
		var said []string
		for _, c := range r.Status.Conditions {
			said = append(said, string(c.Type))
		}
		if len(r.Status.Certificate) > 0 {
			said = append(said, "Issued")
		}
		return []any{r.Name, age(r.CreationTimestamp), r.Spec.SignerName, r.Spec.Username, cmp.Or(strings.Join(said, ","), "Pending")}
	}),
})
