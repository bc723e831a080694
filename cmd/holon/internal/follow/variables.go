package follow

import (
	"context"
	"fmt"
	"os"

	"github.com/compose-spec/compose-go/v2/dotenv"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/hidden"
	"holon/cmd/holon/internal/manifests"
	"holon/node/api/holonv1"
	"holon/node/api/holonv1/onhost"
)

// readVariables reads --env-file, as Compose would.
func readVariables(name string) (map[string][]byte, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	text, err := manifests.ReadText(name, data)
	if err != nil {
		return nil, err
	}
	variables, err := dotenv.UnmarshalBytesWithLookup(append(text, '\n'), os.LookupEnv)
	if err != nil {
		return nil, hidden.OfEnvFile(name, text, err)
	}
	values := map[string][]byte{}
	for variable, value := range variables {
		values[variable] = []byte(value)
	}
	return values, nil
}

// checkKnowsVariables fails if a node in reach would apply a source without its variables, and so with blank passwords.
// Those that know them also answer surveys.
func checkKnowsVariables(ctx context.Context, c *client.Client) error {
	var status holonv1.ClusterStatus
	if err := c.Get(ctx, holonv1.StatusPath, nil, &status); err != nil {
		return err
	}
	for _, m := range status.Members {
		if m.State != "alive" {
			continue
		}
		if err := c.Post(ctx, holonv1.SurveyPath+"/"+c.Namespace, onhost.SurveyRequest{Node: m.Name}, new(onhost.Survey)); err != nil {
			return fmt.Errorf("%s may apply the repository without these variables; update holon there: %s", m.Name, client.ErrorText(err))
		}
	}
	return nil
}
