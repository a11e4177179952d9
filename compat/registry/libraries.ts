/** Installs the client libraries of `registry-clients` and returns the commands that start their programs. */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { pythonWith } from "../clients/kafka-python.js"
import { goProgram } from "../groups/go.js"
import { javaOptions } from "../kafka.js"
import { npmPackages, onPath, repository, run, Skip, tail, workDirectory } from "../work.js"
import { type Format, formats } from "./schemas.js"

export interface Program {
  readonly command: string
  readonly args: readonly string[]
  readonly cwd?: string
}

export interface Library {
  readonly name: string
  readonly formats: readonly Format[]
  /** Its Protobuf records lack the path of the message. It cannot exchange them with Confluent's clients. */
  readonly hasOwnProtobuf?: boolean
  /** The error for a schema that breaks readers. */
  readonly refusal: RegExp
  /** Errors: `Skip`. */
  prepare(url: string): Promise<Program>
}

export const programs: string = join(repository, "compat/registry/programs")

/** `buf` compiles the Protobuf files. Errors: `Skip`. */
export const npmFolder = (): Promise<string> =>
  npmPackages("registry-npm", [
    "@confluentinc/schemaregistry@1.10.1",
    "@kafkajs/confluent-schema-registry@4.1.0",
    "@bufbuild/buf@1.76.0",
  ])

const inNode =
  (file: string, ...args: string[]) =>
  async (url: string): Promise<Program> => ({
    command: process.execPath,
    args: [join(programs, file), url, ...args],
    cwd: await npmFolder(),
  })

/** Returns the interpreter. Errors: `Skip`. */
export function confluentPython(): Promise<string> {
  const modules = ["avro", "json_schema", "protobuf"].map((name) => `confluent_kafka.schema_registry.${name}`)
  return pythonWith(modules.join(", "), "confluent-kafka[avro,json,protobuf]==2.16.2", "fastavro==1.16.0")
}

async function python(url: string): Promise<Program> {
  const command = await confluentPython()
  return { command, args: ["-X", "utf8", join(programs, "confluent_kafka_python.py"), url] }
}

async function go(url: string): Promise<Program> {
  const modules = { "github.com/confluentinc/confluent-kafka-go/v2": "v2.16.1" }
  return { command: await goProgram("go-registry", join(programs, "go"), modules), args: [url] }
}

/** Confluent's serializers are not in Maven Central. This jar of Apache Flink contains Confluent's client 7.5.3. */
export async function flinkJars(): Promise<string> {
  for (const tool of ["javac", "mvn"]) if (!onPath(tool)) throw new Skip(`${tool} is missing`)
  const jars = join(workDirectory, "registry-java")
  for (const artifact of ["org.apache.flink:flink-sql-avro-confluent-registry:2.1.0", "org.slf4j:slf4j-api:1.7.36"]) {
    if (existsSync(join(jars, `${artifact.split(":").slice(1).join("-")}.jar`))) continue
    const args = ["-q", "-B", "dependency:copy", `-Dartifact=${artifact}`, `-DoutputDirectory=${jars}`]
    const result = await run("mvn", args, { timeoutMs: 300_000 })
    if (result.code !== 0) throw new Skip(`mvn could not fetch ${artifact}: ${tail(result.stdout, 2)}`)
  }
  return join(jars, "*")
}

async function java(url: string): Promise<Program> {
  return { command: "java", args: [...javaOptions, "-cp", await flinkJars(), join(programs, "Flink.java"), url] }
}

export const libraries: readonly Library[] = [
  {
    name: "confluent-kafka-python",
    formats,
    refusal: /^SchemaRegistryError: .*incompatible.*HTTP status code 409/,
    prepare: python,
  },
  {
    name: "@confluentinc/schemaregistry",
    formats,
    refusal: /^RestError 409: .*incompatible/,
    prepare: inNode("confluent.mjs"),
  },
  {
    name: "@kafkajs/confluent-schema-registry",
    formats,
    hasOwnProtobuf: true,
    refusal: /^ResponseError 409: .*incompatible/,
    prepare: inNode("kafkajs.mjs"),
  },
  { name: "confluent-kafka-go", formats, refusal: /^\*rest\.Error: .*error code: 409.*incompatible/, prepare: go },
  { name: "Flink", formats: ["avro"], refusal: /RestClientException: .*incompatible.*error code: 409/, prepare: java },
  {
    name: "Ottla",
    formats,
    refusal: /^SchemaRegistryError INCOMPATIBLE_SCHEMA: /,
    prepare: inNode("ottla.mjs", pathToFileURL(join(repository, "build/src/client/index.js")).href),
  },
]
