package valid

import (
	"bytes"
	"slices"
	"strings"

	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// certificateLifeMin is Kubernetes' least expirationSeconds.
const certificateLifeMin = 600

func signingRequest(r *certificatesv1.CertificateSigningRequest) field.ErrorList {
	errs, at := validateMetadata(&r.ObjectMeta, false, apivalidation.NameIsDNSSubdomain), field.NewPath("spec")
	if !bytes.Contains(r.Spec.Request, []byte("-----BEGIN CERTIFICATE REQUEST-----")) {
		errs = append(errs, field.Invalid(at.Child("request"), field.OmitValueType{}, "must be a PEM block of the type CERTIFICATE REQUEST"))
	}
	if domain, path, _ := strings.Cut(r.Spec.SignerName, "/"); path == "" || len(validation.IsDNS1123Subdomain(domain)) > 0 {
		errs = append(errs, field.Invalid(at.Child("signerName"), r.Spec.SignerName, "must be a domain and a path, such as example.com/signer"))
	}
	if life := r.Spec.ExpirationSeconds; life != nil && *life < certificateLifeMin {
		errs = append(errs, field.Invalid(at.Child("expirationSeconds"), *life, "may not be less than 600 seconds"))
	}
	if len(r.Spec.Usages) == 0 {
		errs = append(errs, field.Required(at.Child("usages"), ""))
	}
	return errs
}

func signingRequestUpdate(r, old *certificatesv1.CertificateSigningRequest) field.ErrorList {
	return apivalidation.ValidateImmutableField(r.Spec, old.Spec, field.NewPath("spec"))
}

// SigningStatus says what is wrong with a new status of a request. Only an approver decides, only a signer adds the
// certificate, and neither takes that back.
func SigningStatus(next, old *certificatesv1.CertificateSigningRequestStatus, approver bool) (errs field.ErrorList) {
	at := field.NewPath("status")
	has := func(s *certificatesv1.CertificateSigningRequestStatus, kind certificatesv1.RequestConditionType) bool {
		return slices.ContainsFunc(s.Conditions, func(c certificatesv1.CertificateSigningRequestCondition) bool {
			return c.Type == kind && c.Status != corev1.ConditionFalse
		})
	}
	for _, kind := range []certificatesv1.RequestConditionType{certificatesv1.CertificateApproved, certificatesv1.CertificateDenied} {
		if is, was := has(next, kind), has(old, kind); was && !is || is && !was && !approver {
			errs = append(errs, field.Forbidden(at.Child("conditions"), string(kind)+" is added through the subresource approval, and never removed"))
		}
	}
	if has(next, certificatesv1.CertificateApproved) && has(next, certificatesv1.CertificateDenied) {
		errs = append(errs, field.Forbidden(at.Child("conditions"), "Approved and Denied exclude each other"))
	}
	if !bytes.Equal(next.Certificate, old.Certificate) && (approver || len(old.Certificate) > 0) {
		errs = append(errs, field.Forbidden(at.Child("certificate"), "is set once, through the subresource status"))
	}
	return errs
}
