package kinds

import (
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/duration"

	"holon/node/api/cache"
)

// The columns are those of kubectl; wide ones have priority 1. Each kind's row
// function returns the cells in the order of its columns.

func column(name string) metav1.TableColumnDefinition {
	return metav1.TableColumnDefinition{Name: name, Type: "string"}
}

func wide(name string) metav1.TableColumnDefinition {
	return metav1.TableColumnDefinition{Name: name, Type: "string", Priority: 1}
}

var nameColumn = metav1.TableColumnDefinition{
	Name: "Name", Type: "string", Format: "name", Description: metav1.ObjectMeta{}.SwaggerDoc()["name"],
}

// HasTable reports whether the objects of a kind can be shown as rows. Reviews cannot.
func (k *Kind) HasTable() bool { return k.row != nil || k.Custom != nil || k.Absent }

// Table renders objects as rows. The columns are left out of all but the first
// table of a watch.
func Table(k *Kind, objects []cache.Object, meta metav1.ListMeta, include metav1.IncludeObjectPolicy, headers bool) (*metav1.Table, error) {
	table := &metav1.Table{
		TypeMeta: metav1.TypeMeta{Kind: "Table", APIVersion: metav1.SchemeGroupVersion.String()},
		ListMeta: meta,
		Rows:     make([]metav1.TableRow, 0, len(objects)),
	}
	columns := k.columns
	if k.Custom != nil {
		made, err := k.customTable(objects)
		if err != nil {
			return nil, apierrors.NewInternalError(err)
		}
		for i, o := range objects {
			table.Rows = append(table.Rows, metav1.TableRow{Cells: made.Rows[i].Cells, Object: rowObject(o, include)})
		}
		columns, objects = made.ColumnDefinitions, nil
	}
	if headers {
		table.ColumnDefinitions = columns
	}
	for _, o := range objects {
		o = o.Decoded()
		obj := k.Make()
		if err := IntoGo(o.Value(), obj); err != nil {
			return nil, apierrors.NewInternalError(fmt.Errorf("%s %s/%s cannot be shown: %w", k.Plural, o.Namespace, o.Name, err))
		}
		table.Rows = append(table.Rows, metav1.TableRow{Cells: k.row(obj), Object: rowObject(o, include)})
	}
	return table, nil
}

func rowObject(o cache.Object, include metav1.IncludeObjectPolicy) runtime.RawExtension {
	switch include {
	case metav1.IncludeNone:
		return runtime.RawExtension{}
	case metav1.IncludeObject:
		return runtime.RawExtension{Object: &unstructured.Unstructured{Object: o.WithVersion()}}
	}
	return runtime.RawExtension{Object: &unstructured.Unstructured{Object: Partial(o)}}
}

// age is how long ago t was by this node's wall clock, for display only.
func age(t metav1.Time) string {
	if t.IsZero() {
		return "<unknown>"
	}
	return duration.HumanDuration(time.Since(t.Time))
}

func orNone(s string) string {
	if s == "" {
		return "<none>"
	}
	return s
}

func Partial(o cache.Object) map[string]any {
	return map[string]any{
		"apiVersion": metav1.SchemeGroupVersion.String(), "kind": "PartialObjectMetadata", "metadata": o.WithVersion()["metadata"],
	}
}
