package api

import (
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestATokenSecretGetsATokenThatEndsWithIt(t *testing.T) {
	f := serve(t)
	const secrets = "/api/v1/namespaces/default/secrets"
	of := func(name, account string) string {
		return `{"metadata": {"name": "` + name + `", "annotations": {"kubernetes.io/service-account.name": "` + account + `"}}, "type": "kubernetes.io/service-account-token"}`
	}
	f.do("POST", secrets, of("early", "ci")).want(t, http.StatusCreated, "there is no ServiceAccount ci")
	f.do("POST", secrets, of("token", "default")).want(t, http.StatusCreated)
	secret, err := f.kube.CoreV1().Secrets("default").Get(f.ctx, "token", metav1.GetOptions{})
	check(t, err)
	if string(secret.Data[corev1.ServiceAccountRootCAKey]) != string(f.ca.CertPEM()) || secret.Annotations[corev1.ServiceAccountUIDKey] == "" {
		t.Errorf("the Secret is %+v", secret)
	}
	bearer := "Authorization: Bearer " + string(secret.Data[corev1.ServiceAccountTokenKey])
	f.doWith(f.anonymous(), "GET", secrets, "", bearer).want(t, http.StatusForbidden, "system:serviceaccount:default:default")
	f.do("DELETE", secrets+"/token", "").want(t, http.StatusOK)
	f.do("POST", secrets, of("token", "default")).want(t, http.StatusCreated)
	f.doWith(f.anonymous(), "GET", secrets, "", bearer).want(t, http.StatusUnauthorized, "ended together with its Secret")

	const rights = "/apis/rbac.authorization.k8s.io/v1/namespaces/default/"
	f.do("POST", rights+"roles", `{"metadata": {"name": "r"}, "rules": [{"apiGroups": [""], "resources": ["secrets"], "verbs": ["*"]}]}`).want(t, http.StatusCreated)
	f.do("POST", rights+"rolebindings", `{"metadata": {"name": "r"}, "roleRef": {"kind": "Role", "name": "r"}, "subjects": [{"kind": "User", "name": "ann"}]}`).
		want(t, http.StatusCreated)
	f.do("POST", secrets, of("anns", "default"), "Impersonate-User: ann").want(t, http.StatusCreated, "no token is put into it").wantNot(t, `"token":`)
}

func TestTheSystemsPriorityClassesAreThereForGood(t *testing.T) {
	f := serve(t)
	const class = "/apis/scheduling.k8s.io/v1/priorityclasses/system-node-critical"
	f.do("GET", class, "").want(t, http.StatusOK, `"value":2000001000`)
	f.do("DELETE", class, "").want(t, http.StatusForbidden)
}
