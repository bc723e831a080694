package access

import "crypto/ecdsa"

// The paths at which others find the key that tokens are signed with (OpenID Connect Discovery 1.0).
const (
	DiscoveryPath = "/.well-known/openid-configuration"
	KeysPath      = "/openid/v1/jwks"
)

// Discovery is the document at DiscoveryPath.
func Discovery() any {
	return map[string]any{
		"issuer": apiAudience, "jwks_uri": apiAudience + KeysPath, "response_types_supported": []string{"id_token"},
		"subject_types_supported": []string{"public"}, "id_token_signing_alg_values_supported": []string{"ES256"},
	}
}

// Keys is the document at KeysPath (RFC 7517).
func (ca *CA) Keys() (any, error) {
	point, id, err := tokenKey(ca.key.Public().(*ecdsa.PublicKey))
	if err != nil {
		return nil, err
	}
	x, y := point[1:1+tokenNumber], point[1+tokenNumber:]
	return map[string]any{"keys": []any{map[string]string{
		"use": "sig", "kty": "EC", "crv": "P-256", "alg": "ES256", "kid": id, "x": encoding.EncodeToString(x), "y": encoding.EncodeToString(y),
	}}}, nil
}
