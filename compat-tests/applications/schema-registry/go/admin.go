package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"
)

// adminChecks test the admin calls of sr.Client, each on a new subject.
var adminChecks = map[string]func(operation, string){
	"subjects":      checkSubjects,
	"compatibility": checkCompatibility,
	"config":        checkConfig,
	"mode":          checkMode,
	"delete":        checkDelete,
	"references":    checkReferences,
}

const latest, allVersions = -1, -2

func expect[T any](actual, expected T) {
	if !reflect.DeepEqual(actual, expected) {
		_, file, line, _ := runtime.Caller(1)
		panic(fmt.Sprintf("%s:%d: got %+v, expected %+v", filepath.Base(file), line, actual, expected))
	}
}

// code returns the registry's error code, or 0 for a call that succeeded.
func code(err error) int {
	var rejected *sr.ResponseError
	if errors.As(err, &rejected) {
		return rejected.ErrorCode
	}
	check(err)
	return 0
}

func codeOf[T any](_ T, err error) int {
	return code(err)
}

func (op operation) register(subject, version string) sr.SubjectSchema {
	return must(op.registry.CreateSchema(op.ctx, subject, op.order(version)))
}

func checkSubjects(op operation, subject string) {
	ctx, registry := op.ctx, op.registry
	expect(codeOf(registry.SubjectVersions(ctx, subject)), sr.ErrSubjectNotFound.Code)
	first, second := op.register(subject, "v1"), op.register(subject, "v2")
	expect([]int{first.Version, second.Version}, []int{1, 2})
	expect(op.register(subject, "v1").ID, first.ID)
	expect(op.register(subject+"-copy", "v1").ID, first.ID)

	expect(must(registry.Subjects(sr.WithParams(ctx, sr.SubjectPrefix(subject)))), []string{subject, subject + "-copy"})
	expect(must(registry.SubjectVersions(ctx, subject)), []int{1, 2})
	expect(must(registry.Schemas(ctx, subject)), []sr.SubjectSchema{first, second})
	expect(must(registry.AllSchemas(sr.WithParams(ctx, sr.SubjectPrefix(subject), sr.Limit(2)))), []sr.SubjectSchema{first, second})
	expect(must(registry.SchemaByVersion(ctx, subject, latest)), second)
	expect(codeOf(registry.SchemaByVersion(ctx, subject, 3)), sr.ErrVersionNotFound.Code)
	expect(must(registry.LookupSchema(ctx, subject, op.order("v1"))), first)
	expect(must(registry.SchemaByID(ctx, first.ID)), first.Schema)
	expect(must(registry.SchemaByGUID(ctx, first.GUID)).Schema, first.Schema)
	expect(must(registry.SchemaTextByID(ctx, first.ID)), first.Schema.Schema)
	expect(must(registry.SchemaTextByVersion(ctx, subject, 2)), second.Schema.Schema)
	expect(slices.Contains(must(registry.SubjectsByID(ctx, first.ID)), subject+"-copy"), true)
	expect(slices.Contains(must(registry.SchemaVersionsByID(ctx, second.ID)), sr.SubjectVersion{Subject: subject, Version: 2}), true)
	expect(slices.Contains(must(registry.SupportedTypes(ctx)), first.Type), true)
}

func checkCompatibility(op operation, subject string) {
	op.register(subject, "v1")
	for _, version := range []int{1, latest, allVersions} {
		ctx := sr.WithParams(op.ctx, sr.Verbose)
		expect(must(op.registry.CheckCompatibility(ctx, subject, version, op.order("v2"))).Is, true)
		result := must(op.registry.CheckCompatibility(ctx, subject, version, op.order("incompatible")))
		expect(result.Is, false)
		expect(len(result.Messages) > 0, true)
	}
	expect(must(op.registry.SubjectVersions(op.ctx, subject)), []int{1})
}

func checkConfig(op operation, subject string) {
	ctx, registry := op.ctx, op.registry
	level := func(results []sr.CompatibilityResult) sr.CompatibilityLevel {
		return must(results[0].Level, results[0].Err)
	}
	op.register(subject, "v1")
	expect(level(registry.Compatibility(ctx)), sr.CompatBackward)
	expect(code(registry.Compatibility(ctx, subject)[0].Err), sr.ErrSubjectLevelCompatibilityNotConfigured.Code)
	expect(level(registry.Compatibility(sr.WithParams(ctx, sr.DefaultToGlobal), subject)), sr.CompatBackward)
	expect(codeOf(registry.CreateSchema(ctx, subject, op.order("incompatible"))), sr.ErrIncompatibleSchema.Code)

	expect(level(registry.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, subject)), sr.CompatNone)
	expect(level(registry.Compatibility(ctx, subject)), sr.CompatNone)
	expect(op.register(subject, "incompatible").Version, 2)

	check(registry.ResetCompatibility(ctx, subject)[0].Err)
	expect(codeOf(registry.CreateSchema(ctx, subject, op.order("v2"))), sr.ErrIncompatibleSchema.Code)
}

func checkMode(op operation, subject string) {
	ctx, registry := op.ctx, op.registry
	mode := func(results []sr.ModeResult) sr.Mode { return must(results[0].Mode, results[0].Err) }
	op.register(subject, "v1")
	expect(mode(registry.Mode(ctx)), sr.ModeReadWrite)
	expect(mode(registry.SetMode(ctx, sr.ModeReadOnly, subject)), sr.ModeReadOnly)
	expect(mode(registry.Mode(ctx, subject)), sr.ModeReadOnly)
	expect(codeOf(registry.CreateSchema(ctx, subject, op.order("v2"))), sr.ErrOperationNotPermitted.Code)
	check(registry.ResetMode(ctx, subject)[0].Err)
	expect(op.register(subject, "v2").Version, 2)

	// A context of its own keeps the imported ID apart from those of other tests.
	imported := ":." + op.Topic + ":imported"
	expect(mode(registry.SetMode(ctx, sr.ModeImport, imported)), sr.ModeImport)
	expect(must(registry.RegisterSchema(ctx, imported, op.schemaFile("customer"), 500, 7)), 500)
	expect(must(registry.SchemaByVersion(ctx, imported, 7)).ID, 500)
}

func checkDelete(op operation, subject string) {
	ctx, registry := op.ctx, op.registry
	withDeleted := sr.WithParams(ctx, sr.ShowDeleted)
	op.register(subject, "v1")
	op.register(subject, "v2")
	expect(code(registry.DeleteSchema(ctx, subject, 1, sr.HardDelete)), sr.ErrSchemaVersionNotSoftDeleted.Code)
	check(registry.DeleteSchema(ctx, subject, 1, sr.SoftDelete))
	expect(must(registry.SubjectVersions(ctx, subject)), []int{2})
	expect(must(registry.SubjectVersions(withDeleted, subject)), []int{1, 2})
	check(registry.DeleteSchema(ctx, subject, 1, sr.HardDelete))
	expect(must(registry.SubjectVersions(withDeleted, subject)), []int{2})

	expect(codeOf(registry.DeleteSubject(ctx, subject, sr.HardDelete)), sr.ErrSubjectNotSoftDeleted.Code)
	expect(must(registry.DeleteSubject(ctx, subject, sr.SoftDelete)), []int{2})
	expect(slices.Contains(must(registry.Subjects(ctx)), subject), false)
	expect(slices.Contains(must(registry.Subjects(withDeleted)), subject), true)
	expect(must(registry.DeleteSubject(ctx, subject, sr.HardDelete)), []int{2})
	expect(codeOf(registry.SubjectVersions(withDeleted, subject)), sr.ErrSubjectNotFound.Code)
}

func checkReferences(op operation, subject string) {
	ctx, registry, customer := op.ctx, op.registry, subject+"-customer"
	order := must(registry.CreateSchema(ctx, subject, op.orderReferencing(customer, "v1")))
	expect(must(registry.SchemaReferences(ctx, customer, 1)), []sr.SubjectSchema{order})
	expect(code(registry.DeleteSchema(ctx, customer, 1, sr.SoftDelete)), sr.ErrReferenceExists.Code)
	expect(codeOf(registry.CreateSchema(ctx, subject+"-unresolved", op.schemaFile("v1"))), sr.ErrInvalidSchema.Code)

	must(registry.DeleteSubject(ctx, subject, sr.SoftDelete))
	must(registry.DeleteSubject(ctx, subject, sr.HardDelete))
	expect(len(must(registry.SchemaReferences(ctx, customer, 1))), 0)
	check(registry.DeleteSchema(ctx, customer, 1, sr.SoftDelete))
}
