package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// The Go packages of a release, parsed on demand.
type sources struct {
	// The folder of each module, keyed by module path.
	roots  map[string]string
	parsed map[string]*goPackage
	seen   map[string]bool
}

type goPackage struct {
	types map[string]*goType
	// The value of the constant GroupName, if it has one.
	group *string
	// Whether its kinds were once in the core group too, as they were in OpenShift 3.
	isInCore bool
}

type goType struct {
	spec    *ast.TypeSpec
	comment string
	// Import paths, keyed by their local name in the file.
	imports map[string]string
}

func newSources(roots map[string]string) *sources {
	return &sources{roots: roots, parsed: map[string]*goPackage{}, seen: map[string]bool{}}
}

// A package that defines API kinds.
type apiPackage struct {
	path, name string
	// Such as `apps/v1`.
	versions  []string
	kinds     []string
	resources []resource
}

// Lists the packages whose types have a protobuf encoding.
func (s *sources) packages() []apiPackage {
	var found []apiPackage
	for module, root := range s.roots {
		err := filepath.WalkDir(root, func(file string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Base(file) != "generated.proto" {
				return err
			}
			folder, err := filepath.Rel(root, filepath.Dir(file))
			if err != nil {
				return err
			}
			if path := module + "/" + filepath.ToSlash(folder); s.parse(path).group != nil {
				found = append(found, s.apiPackage(path))
			}
			return nil
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	return found
}

func (s *sources) apiPackage(path string) apiPackage {
	parsed := s.parse(path)
	version := path[strings.LastIndex(path, "/")+1:]
	found := apiPackage{path: path, name: shortPath(path), versions: []string{version}}
	if *parsed.group != "" {
		found.versions[0] = *parsed.group + "/" + version
	}
	if parsed.isInCore {
		found.versions = append(found.versions, version)
	}
	for name, each := range parsed.types {
		structure, isStruct := each.spec.Type.(*ast.StructType)
		if !isStruct || !embeds(structure, "TypeMeta") || embeds(structure, "ListMeta") {
			continue
		}
		found.kinds = append(found.kinds, name)
		// A kind that can only be created, such as TokenReview, is a request and is never stored.
		if embeds(structure, "ObjectMeta") && strings.Contains(each.comment, "+genclient\n") &&
			!strings.Contains(each.comment, "+genclient:onlyVerbs=create\n") {
			found.resources = append(found.resources, resource{
				group:        *parsed.group,
				name:         plural(strings.ToLower(name)),
				kind:         name,
				isNamespaced: !strings.Contains(each.comment, "+genclient:nonNamespaced"),
			})
		}
	}
	return found
}

func embeds(structure *ast.StructType, name string) bool {
	return slices.ContainsFunc(structure.Fields.List, func(field *ast.Field) bool {
		switch of := field.Type.(type) {
		case *ast.SelectorExpr:
			return len(field.Names) == 0 && of.Sel.Name == name
		case *ast.Ident:
			return len(field.Names) == 0 && of.Name == name
		}
		return false
	})
}

// Derives a resource name in the same way as client-gen.
func plural(name string) string {
	switch {
	case name == "endpoints" || strings.HasSuffix(name, "constraints") || strings.HasSuffix(name, "parameters"):
		return name
	case strings.HasSuffix(name, "y") && !strings.ContainsAny(name[len(name)-2:len(name)-1], "aeiou"):
		return name[:len(name)-1] + "ies"
	case strings.HasSuffix(name, "s") || strings.HasSuffix(name, "x") || strings.HasSuffix(name, "ch"):
		return name + "es"
	}
	return name + "s"
}

// The name of a package in the table.
func shortPath(path string) string {
	for _, known := range [][2]string{
		{"k8s.io/api/", ""},
		{"k8s.io/apimachinery/pkg/apis/", ""},
		{"k8s.io/apimachinery/pkg/", ""},
		{"github.com/openshift/api/", "openshift/"},
	} {
		if rest, isBelow := strings.CutPrefix(path, known[0]); isBelow {
			return known[1] + rest
		}
	}
	return path
}

func (s *sources) parse(path string) *goPackage {
	if known := s.parsed[path]; known != nil {
		return known
	}
	parsed := &goPackage{types: map[string]*goType{}}
	s.parsed[path] = parsed
	files, err := os.ReadDir(s.folder(path))
	if err != nil {
		log.Fatal(err)
	}
	for _, file := range files {
		name := file.Name()
		if filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, "generated.") ||
			strings.HasPrefix(name, "zz_") {
			continue
		}
		tree, err := parser.ParseFile(token.NewFileSet(), filepath.Join(s.folder(path), name), nil, parser.ParseComments)
		if err != nil {
			log.Fatal(err)
		}
		parsed.take(tree)
	}
	return parsed
}

func (s *sources) folder(path string) string {
	for module, root := range s.roots {
		if rest, isBelow := strings.CutPrefix(path, module+"/"); isBelow {
			return filepath.Join(root, rest)
		}
	}
	log.Fatalf("%s is not in any module", path)
	return ""
}

func (p *goPackage) take(file *ast.File) {
	imports := map[string]string{}
	for _, each := range file.Imports {
		path, _ := strconv.Unquote(each.Path.Value)
		name := path[strings.LastIndex(path, "/")+1:]
		if each.Name != nil {
			name = each.Name.Name
		}
		imports[name] = path
	}
	end := file.Package
	for _, declaration := range file.Decls {
		switch found := declaration.(type) {
		case *ast.FuncDecl:
			p.isInCore = p.isInCore || strings.HasPrefix(found.Name.Name, "DeprecatedInstallWithoutGroup")
		case *ast.GenDecl:
			for _, spec := range found.Specs {
				p.takeSpec(spec, commentsBetween(file, end, found.TokPos), imports)
			}
		}
		end = declaration.End()
	}
}

// Markers such as `+genclient` are in a separate comment before the type's doc comment.
func commentsBetween(file *ast.File, from, to token.Pos) string {
	var text strings.Builder
	for _, group := range file.Comments {
		if group.Pos() < from || group.End() > to {
			continue
		}
		for _, line := range group.List {
			text.WriteString(strings.TrimSpace(strings.TrimPrefix(line.Text, "//")) + "\n")
		}
	}
	return text.String()
}

func (p *goPackage) takeSpec(spec ast.Spec, comment string, imports map[string]string) {
	switch found := spec.(type) {
	case *ast.TypeSpec:
		if found.Doc != nil {
			comment += found.Doc.Text()
		}
		p.types[found.Name.Name] = &goType{spec: found, comment: comment, imports: imports}
	case *ast.ValueSpec:
		for at, name := range found.Names {
			if name.Name != "GroupName" || at >= len(found.Values) {
				continue
			}
			if value, isText := found.Values[at].(*ast.BasicLit); isText {
				group, _ := strconv.Unquote(value.Value)
				p.group = &group
			}
		}
	}
}
