package main

import (
	"fmt"
	"go/ast"
	"log"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// The protobuf layout of a type, and how Go encodes it in JSON.
type message struct {
	fields []field
	needs  []need
}

type need struct{ path, name string }

type field struct {
	number int
	// The JSON name.
	name string
	// A letter for a scalar type, or the name of a message type.
	of string
	// See README.md.
	marks string
}

// The letters of the types that have a custom JSON encoding.
var special = map[string]string{
	"k8s.io/apimachinery/pkg/apis/meta/v1.Time":       "t",
	"k8s.io/apimachinery/pkg/apis/meta/v1.MicroTime":  "u",
	"k8s.io/apimachinery/pkg/apis/meta/v1.FieldsV1":   "r",
	"k8s.io/apimachinery/pkg/runtime.RawExtension":    "r",
	"k8s.io/apimachinery/pkg/api/resource.Quantity":   "q",
	"k8s.io/apimachinery/pkg/util/intstr.IntOrString": "o",
}

var simple = map[string]string{
	"string": "s", "bool": "b", "float64": "d",
	"int": "i", "int32": "i", "int64": "i", "uint8": "i", "uint16": "i", "uint32": "i",
}

func (s *sources) message(path, name string) *message {
	found := s.parse(path).types[name]
	if found == nil {
		log.Fatalf("%s.%s does not exist", path, name)
	}
	read := &message{}
	structure, isStruct := found.spec.Type.(*ast.StructType)
	if !isStruct {
		// A nullable list or map is wrapped in a message whose only field is the value itself.
		of, marks := s.kindOf(read, path, found, found.spec.Type)
		read.fields = []field{{number: 1, name: "", of: of, marks: marks + "^"}}
		return read
	}
	for _, each := range structure.Fields.List {
		if each.Tag != nil {
			s.takeField(read, path, found, each)
		}
	}
	return read
}

func (s *sources) takeField(read *message, path string, in *goType, each *ast.Field) {
	text, _ := strconv.Unquote(each.Tag.Value)
	tags := reflect.StructTag(text)
	encoded := strings.Split(tags.Get("protobuf"), ",")
	if len(encoded) < 2 {
		return
	}
	number, err := strconv.Atoi(encoded[1])
	if err != nil {
		log.Fatalf("%s: %s", path, text)
	}
	inJSON := strings.Split(tags.Get("json"), ",")
	found := field{number: number, name: inJSON[0]}
	found.of, found.marks = s.kindOf(read, path, in, each.Type)
	switch {
	case found.name == "-":
		return
	case found.name == "" && len(each.Names) == 0:
		found.marks += "^"
	case found.name == "":
		found.name = each.Names[0].Name
	}
	if !slices.Contains(inJSON[1:], "omitempty") {
		found.marks += "!"
	}
	if slices.Contains(inJSON[1:], "omitzero") {
		found.marks += "~"
	}
	read.fields = append(read.fields, found)
}

// Returns the type of a field as a letter or a name, and whether it is a list, a map or a pointer.
func (s *sources) kindOf(read *message, path string, in *goType, expression ast.Expr) (of, marks string) {
	switch found := expression.(type) {
	case *ast.StarExpr:
		of, marks = s.kindOf(read, path, in, found.X)
		return of, marks + "?"
	case *ast.ArrayType:
		if item, isNamed := found.Elt.(*ast.Ident); isNamed && item.Name == "byte" {
			return "y", ""
		}
		of, _ = s.kindOf(read, path, in, found.Elt)
		return of, "*"
	case *ast.MapType:
		of, marks = s.kindOf(read, path, in, found.Value)
		if marks != "" {
			log.Fatalf("%s: a map of lists or pointers: %s", path, in.spec.Name)
		}
		return of, "%"
	case *ast.Ident:
		if letter := simple[found.Name]; letter != "" {
			return letter, ""
		}
		return s.named(read, path, found.Name)
	case *ast.SelectorExpr:
		from := in.imports[found.X.(*ast.Ident).Name]
		switch from {
		case "k8s.io/apimachinery/pkg/types": // Node names and object UIDs.
			return "s", ""
		case "time": // A duration, in nanoseconds.
			return "i", ""
		}
		return s.named(read, from, found.Sel.Name)
	}
	log.Fatalf("%s: %s has a field of an unknown form: %T", path, in.spec.Name, expression)
	return "", ""
}

func (s *sources) named(read *message, path, name string) (of, marks string) {
	if letter := special[path+"."+name]; letter != "" {
		return letter, ""
	}
	found := s.parse(path).types[name]
	if found == nil {
		log.Fatalf("%s.%s does not exist", path, name)
	}
	_, isStruct := found.spec.Type.(*ast.StructType)
	if isStruct || strings.Contains(found.comment, "+protobuf.nullable=true") {
		read.needs = append(read.needs, need{path, name})
		return shortPath(path) + "." + name, ""
	}
	return s.kindOf(read, path, found, found.spec.Type)
}

// Adds the names of fields that only an older release had, so that the decoder can report them by name. It skips their values.
func (m *message) merge(older *message) {
	for _, each := range older.fields {
		isKnown := slices.ContainsFunc(m.fields, func(mine field) bool { return mine.number == each.number })
		if !isKnown && each.name != "" {
			m.fields = append(m.fields, field{number: each.number, name: each.name, marks: "-"})
		}
	}
}

func (m *message) line(name string) string {
	var line strings.Builder
	own := name[:strings.LastIndex(name, ".")]
	for _, each := range m.fields {
		of := strings.TrimPrefix(each.of, own)
		if of == "s" || of == "" {
			of = ""
		} else {
			of = ":" + of
		}
		fmt.Fprintf(&line, " %d%s%s%s", each.number, each.name, each.marks, of)
	}
	return line.String()
}
