crds: {enabled: true}
startupapicheck: {enabled: false} # a fourth program, which the library lacks
image: &image {repository: localhost/cert-manager, tag: test}
extraEnv: [{name: ROLE, value: controller}]
webhook: {image: *image, extraEnv: [{name: ROLE, value: webhook}]}
cainjector: {image: *image, extraEnv: [{name: ROLE, value: cainjector}]}
