package openshift

import (
	"testing"

	apps "github.com/openshift/api/apps/v1"
	authorization "github.com/openshift/api/authorization/v1"
	build "github.com/openshift/api/build/v1"
	image "github.com/openshift/api/image/v1"
	network "github.com/openshift/api/network/v1"
	oauth "github.com/openshift/api/oauth/v1"
	project "github.com/openshift/api/project/v1"
	quota "github.com/openshift/api/quota/v1"
	route "github.com/openshift/api/route/v1"
	security "github.com/openshift/api/security/v1"
	template "github.com/openshift/api/template/v1"
	user "github.com/openshift/api/user/v1"
	"k8s.io/apimachinery/pkg/api/apitesting/roundtrip"
	"k8s.io/apimachinery/pkg/runtime"
)

// With UPDATE_COMPATIBILITY_FIXTURE_DATA=true it writes each kind as JSON, YAML and protobuf into testdata/HEAD.
func TestObjects(t *testing.T) {
	scheme := runtime.NewScheme()
	for _, install := range []func(*runtime.Scheme) error{
		apps.Install, authorization.Install, build.Install, image.Install, network.Install, oauth.Install, project.Install,
		quota.Install, route.Install, security.Install, template.Install, user.Install,
	} {
		if err := install(scheme); err != nil {
			t.Fatal(err)
		}
	}
	roundtrip.NewCompatibilityTestOptions(scheme).Complete(t).Run(t)
}
