/** Defines an order that refers to a customer in each of the three formats, for the checks of the schema registry. */
export const formats = ["avro", "json", "protobuf"] as const
export type Format = (typeof formats)[number]

export const schemaTypes = { avro: "AVRO", json: "JSON", protobuf: "PROTOBUF" } as const
export const extensions = { avro: "avsc", json: "json", protobuf: "proto" } as const

/** The name by which an order refers to the customer. */
export const referenceNames = { avro: "shop.Customer", json: "customer.json", protobuf: "customer.proto" } as const

export const customers: Readonly<Record<Format, string>> = {
  avro: JSON.stringify({
    type: "record",
    name: "Customer",
    namespace: "shop",
    fields: [{ name: "name", type: "string" }],
  }),
  // The client for kafkajs finds a reference by its `$id`.
  json: JSON.stringify({
    $id: referenceNames.json,
    title: "Customer",
    type: "object",
    properties: { name: { type: "string" } },
  }),
  protobuf: 'syntax = "proto3";\npackage shop;\n\nmessage Customer {\n  string name = 1;\n}\n',
}

/** A change from one type of the id to the other breaks readers in every format. */
export const orders = (id: "number" | "text"): Readonly<Record<Format, string>> => ({
  avro: JSON.stringify({
    type: "record",
    name: "Order",
    namespace: "shop",
    fields: [
      { name: "id", type: id === "number" ? "int" : "string" },
      { name: "tags", type: { type: "array", items: "string" } },
      { name: "customer", type: referenceNames.avro },
    ],
  }),
  json: JSON.stringify({
    title: "Order",
    type: "object",
    properties: {
      id: { type: id === "number" ? "integer" : "string" },
      tags: { type: "array", items: { type: "string" } },
      customer: { $ref: referenceNames.json },
    },
    required: ["id", "customer"],
  }),
  // No record is a Delivery. It makes Order the second message, and has the parts that descriptors express differently.
  protobuf: `syntax = "proto3";
package shop;

import "customer.proto";
import "google/protobuf/timestamp.proto";

message Delivery {
  google.protobuf.Timestamp sent_at = 1;
  map<string, int32> counts = 2;
  optional State state = 3;
  oneof place {
    string street = 4;
    int64 locker = 5;
  }
  enum State {
    OPEN = 0;
    DONE = 1;
  }
}
message Order {
  ${id === "number" ? "int32" : "string"} id = 1;
  repeated string tags = 2;
  Customer customer = 3;
}
`,
})
