// Cert-manager starts the controllers, the webhook or the cainjector of cert-manager's library, as $ROLE says.
//
// cert-manager's own main packages are in modules that are not published. This stands in for them, and takes the flags that the
// chart passes. It has the self-signed and the CA issuer, and no ACME, Vault or Venafi.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/cert-manager/cert-manager/internal/webhook"
	cmapi "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	"github.com/cert-manager/cert-manager/pkg/controller"
	"github.com/cert-manager/cert-manager/pkg/controller/cainjector"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificate-shim/ingresses"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificaterequests/approver"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificaterequests/ca"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificaterequests/selfsigned"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/issuing"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/keymanager"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/readiness"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/requestmanager"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/revisionmanager"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/trigger"
	_ "github.com/cert-manager/cert-manager/pkg/controller/clusterissuers"
	_ "github.com/cert-manager/cert-manager/pkg/controller/issuers"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/ca"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/selfsigned"
	"github.com/cert-manager/cert-manager/pkg/util"
	"github.com/cert-manager/cert-manager/pkg/webhook/options"
	"github.com/spf13/pflag"
	definitions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/klog/v2"
	apiservices "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

func main() {
	ctrl.SetLogger(klog.Background())
	pflag.CommandLine.ParseErrorsAllowlist.UnknownFlags = true // the chart also passes flags for logging and ACME, which we ignore
	role := map[string]func(context.Context) error{"controller": control, "webhook": admit, "cainjector": inject}[os.Getenv("ROLE")]
	if role == nil {
		log.Fatal("set ROLE to controller, webhook or cainjector")
	}
	if err := role(ctrl.SetupSignalHandler()); err != nil {
		log.Fatal(err)
	}
}

func admit(ctx context.Context) error {
	config, err := options.NewWebhookConfiguration()
	if err != nil {
		return err
	}
	options.AddConfigFlags(pflag.CommandLine, config)
	pflag.Parse()
	server, err := webhook.NewCertManagerWebhookServer(klog.Background(), *config)
	if err != nil {
		return err
	}
	return server.Run(ctx)
}

// elected reads the flags, and returns a manager that waits for a Lease whose name the chart's Roles allow.
func elected(lease string) (manager.Manager, error) {
	namespace := pflag.String("leader-election-namespace", "", "")
	pflag.Parse()
	m, err := ctrl.NewManager(util.RestConfigWithUserAgent(ctrl.GetConfigOrDie(), os.Getenv("ROLE")),
		ctrl.Options{LeaderElection: true, LeaderElectionNamespace: *namespace, LeaderElectionID: lease})
	if err != nil {
		return nil, err
	}
	return m, errors.Join(cmapi.AddToScheme(m.GetScheme()), definitions.AddToScheme(m.GetScheme()), apiservices.AddToScheme(m.GetScheme()))
}

func inject(ctx context.Context) error {
	m, err := elected("cert-manager-cainjector-leader-election")
	if err != nil {
		return err
	}
	err = cainjector.RegisterAllInjectors(ctx, m, cainjector.SetupOptions{EnableCertificatesDataSource: true, EnabledReconcilersFor: map[string]bool{
		cainjector.MutatingWebhookConfigurationName: true, cainjector.ValidatingWebhookConfigurationName: true,
		cainjector.CustomResourceDefinitionName: true, cainjector.APIServiceName: true,
	}})
	if err != nil {
		return err
	}
	return m.Start(ctx)
}

func control(ctx context.Context) error {
	settings := controller.ContextOptions{KubernetesAPIQPS: 20, KubernetesAPIBurst: 50}
	settings.CertificateRequestMinimumBackoffDuration, settings.CertificateRequestMaximumBackoffDuration = time.Hour, 32*time.Hour
	pflag.StringVar(&settings.ClusterResourceNamespace, "cluster-resource-namespace", "", "")
	m, err := elected("cert-manager-controller")
	if err != nil {
		return err
	}
	factory, err := controller.NewContextFactory(ctx, settings)
	if err != nil {
		return err
	}
	shared, err := factory.Build()
	if err != nil {
		return err
	}
	for name, construct := range controller.Known() {
		c, err := construct(factory)
		if err == nil {
			err = m.Add(manager.RunnableFunc(func(ctx context.Context) error { return c.Run(5, ctx) }))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	shared.SharedInformerFactory.Start(ctx.Done())
	shared.KubeSharedInformerFactory.Start(ctx.Done())
	alive := &http.Server{Addr: ":9403", Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), ReadHeaderTimeout: time.Minute}
	return errors.Join(m.Add(&manager.Server{Name: "livez", Server: alive}), m.Start(ctx))
}
