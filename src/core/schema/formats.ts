/** Lists the schema languages. */
import { avroFormat } from "./avro/format.js"
import type { SchemaFormat, SchemaType } from "./format.js"
import { jsonFormat } from "./json/format.js"
import { protobufFormat } from "./protobuf/format.js"

export const formats: Readonly<Record<SchemaType, SchemaFormat>> = {
  AVRO: avroFormat,
  JSON: jsonFormat,
  PROTOBUF: protobufFormat,
}
