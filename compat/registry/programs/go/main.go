// Writes and reads records with the serializers of confluent-kafka-go. ../README.md describes the commands.
package main

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type order struct {
	ID       int      `avro:"id" json:"id"`
	Tags     []string `avro:"tags" json:"tags"`
	Customer struct {
		Name string `avro:"name" json:"name"`
	} `avro:"customer" json:"customer"`
}

var client schemaregistry.Client

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func emptyMessage(folder string) proto.Message {
	var set descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(must(os.ReadFile(filepath.Join(folder, "order.binpb"))), &set))
	found := must(must(protodesc.NewFiles(&set)).FindDescriptorByName("shop.Order"))
	return dynamicpb.NewMessage(found.(protoreflect.MessageDescriptor))
}

func register(topic, folder, extension, schemaType, name string) int {
	schema := func(file string) schemaregistry.SchemaInfo {
		text := must(os.ReadFile(filepath.Join(folder, file+extension)))
		return schemaregistry.SchemaInfo{Schema: string(text), SchemaType: schemaType}
	}
	must(client.Register("customer"+extension, schema("customer"), false))
	info := schema("order")
	info.References = []schemaregistry.Reference{{Name: name, Subject: "customer" + extension, Version: 1}}
	return must(client.Register(topic+"-value", info, false))
}

func write(format, topic, folder string, text []byte) []byte {
	var serializer serde.Serializer
	switch format {
	case "avro":
		config := avrov2.NewSerializerConfig()
		config.AutoRegisterSchemas = false
		config.UseSchemaID = register(topic, folder, ".avsc", "AVRO", "shop.Customer")
		serializer = must(avrov2.NewSerializer(client, serde.ValueSerde, config))
	case "json":
		config := jsonschema.NewSerializerConfig()
		config.AutoRegisterSchemas, config.EnableValidation = false, true
		config.UseSchemaID = register(topic, folder, ".json", "JSON", "customer.json")
		serializer = must(jsonschema.NewSerializer(client, serde.ValueSerde, config))
	default:
		message := emptyMessage(folder)
		check(protojson.Unmarshal(text, message))
		serializer = must(protobuf.NewSerializer(client, serde.ValueSerde, protobuf.NewSerializerConfig()))
		return must(serializer.Serialize(topic, message))
	}
	var value order
	check(json.Unmarshal(text, &value))
	return must(serializer.Serialize(topic, &value))
}

func read(format, topic, folder string, record []byte) []byte {
	var deserializer serde.Deserializer
	switch format {
	case "avro":
		deserializer = must(avrov2.NewDeserializer(client, serde.ValueSerde, avrov2.NewDeserializerConfig()))
	case "json":
		config := jsonschema.NewDeserializerConfig()
		config.EnableValidation = true
		deserializer = must(jsonschema.NewDeserializer(client, serde.ValueSerde, config))
	default:
		message := emptyMessage(folder)
		deserializer = must(protobuf.NewDeserializer(client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
		check(deserializer.DeserializeInto(topic, record, message))
		return must(protojson.Marshal(message))
	}
	var value order
	check(deserializer.DeserializeInto(topic, record, &value))
	return must(json.Marshal(value))
}

func run(words []string) {
	defer func() {
		if err := recover(); err != nil {
			fmt.Println(strings.ReplaceAll(fmt.Sprintf("error\t%T: %v", err, err), "\n", " "))
		}
	}()
	if words[0] == "write" {
		fmt.Printf("ok\t%x\n", write(words[1], words[2], words[3], []byte(words[4])))
	} else {
		fmt.Printf("ok\t%s\n", read(words[1], words[2], words[3], must(hex.DecodeString(words[4]))))
	}
}

func main() {
	client = must(schemaregistry.NewClient(schemaregistry.NewConfig(os.Args[1])))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		run(strings.Split(lines.Text(), "\t"))
	}
}
