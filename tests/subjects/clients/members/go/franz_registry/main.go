// franz_registry URL URL uses franz-go's schema registry client against two nodes of one cluster. It exits with an error at the first wrong answer.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func expect(actual, expected any) {
	if !reflect.DeepEqual(actual, expected) {
		log.Panicf("got %#v, expected %#v", actual, expected)
	}
}

// errorCode returns the registry's code for a failed call.
func errorCode[T any](_ T, err error) int {
	var response *sr.ResponseError
	if !errors.As(err, &response) {
		log.Panicf("expected an error from the registry, got %v", err)
	}
	return response.ErrorCode
}

func order(field string) sr.Schema {
	return sr.Schema{
		Type:       sr.TypeProtobuf,
		Schema:     fmt.Sprintf(`syntax = "proto3"; import "customer.proto"; message Order { Customer customer = 1; %s }`, field),
		References: []sr.SchemaReference{{Name: "customer.proto", Subject: "customer", Version: 1}},
	}
}

func evolve(ctx context.Context, one, other *sr.Client) {
	customer := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Customer { string name = 1; }`}
	must(one.CreateSchema(ctx, "customer", customer))
	// CreateSchema reads the new version back at once, so each node must see its own writes.
	first := must(other.CreateSchema(ctx, "orders-value", order("")))
	second := must(one.CreateSchema(ctx, "orders-value", order("int64 total = 2;")))
	expect([]int{first.Version, second.Version}, []int{1, 2})
	expect(must(other.SchemaByID(ctx, second.ID)), second.Schema)
	expect(must(other.SchemaByGUID(ctx, second.GUID)).Schema, second.Schema)
	expect(must(other.LookupSchema(ctx, "orders-value", order(""))).ID, first.ID)
	expect(len(must(other.SchemaReferences(ctx, "customer", 1))), 2)

	verdict := must(other.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), "orders-value", -1, order("string total = 2;")))
	expect(verdict.Is, false)
	expect(strings.Contains(strings.Join(verdict.Messages, " "), "total"), true)
	expect(errorCode(other.CreateSchema(ctx, "orders-value", order("string total = 2;"))), 40901)
	expect(other.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, "orders-value")[0].Err, nil)
	expect(other.Compatibility(ctx, "orders-value")[0].Level, sr.CompatNone)
	third := must(other.CreateSchema(ctx, "orders-value", order("string total = 2;")))

	expect(errorCode(0, one.DeleteSchema(ctx, "orders-value", 9, sr.SoftDelete)), 40402)
	expect(one.DeleteSchema(ctx, "orders-value", 3, sr.SoftDelete), nil)
	expect(must(one.SubjectVersions(ctx, "orders-value")), []int{1, 2})
	expect(must(one.SchemaByID(ctx, third.ID)), third.Schema)
}

func importWithID(ctx context.Context, client *sr.Client) {
	schema := sr.Schema{
		Type:           sr.TypeJSON,
		Schema:         `{"type":"string"}`,
		SchemaMetadata: &sr.SchemaMetadata{Properties: map[string]string{"owner": "billing"}},
	}
	expect(errorCode(client.CreateSchemaWithIDAndVersion(ctx, "imported", schema, 500, 7)), 42205)
	expect(client.SetMode(ctx, sr.ModeImport, "imported")[0].Err, nil)
	imported := must(client.CreateSchemaWithIDAndVersion(ctx, "imported", schema, 500, 7))
	expect([]int{imported.ID, imported.Version}, []int{500, 7})
	expect(imported.SchemaMetadata.Properties["owner"], "billing")
	expect(must(client.CreateSchema(ctx, "next", sr.Schema{Schema: `"long"`})).ID, 501)
	expect(must(client.Subjects(ctx)), []string{"customer", "imported", "next", "orders-value"})
}

func main() {
	ctx := context.Background()
	one, other := must(sr.NewClient(sr.URLs(os.Args[1]))), must(sr.NewClient(sr.URLs(os.Args[2])))
	expect(len(must(one.SupportedTypes(ctx))), 3)
	evolve(ctx, one, other)
	importWithID(ctx, other)
}
