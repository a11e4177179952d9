/**
 * Checks the settings of tiered storage, and returns them as a `TieredStorageConfig`.
 *
 * The names that begin with `rsm.config.` are those of Aiven's plugin for Apache Kafka, so that its files work.
 */
import type { ObjectStoreSettings, S3Settings } from "../env/objects.js"
import type { ServerConfig } from "./server-config.js"

export interface TieredStorageConfig {
  readonly store: ObjectStoreSettings
  /** The start of every key, as written. It may be empty, and need not end with a slash. */
  readonly keyPrefix: string
  readonly cacheBytes: number
  readonly cachePath: string | undefined
  /** Time between the decision to delete an object and its deletion. */
  readonly deleteDelayMs: number
  readonly metadataTopic: {
    readonly partitions: number
    readonly replicationFactor: number
    readonly replicationFactorIsDefault: boolean
    readonly minIsrIsDefault: boolean
    readonly minIsr: number
  }
}

type Settings = Pick<ServerConfig, "values" | "string" | "int" | "long" | "bool" | "list">

const storage = "rsm.config.storage."
const metadataTopic = "rlmm.config.remote.log.metadata.topic."

/** Undefined: tiered storage is disabled, or the node is not a broker. A restore also runs on a controller. */
export const tieredStorageOf = (config: ServerConfig, { isForAnyRole = false } = {}): TieredStorageConfig | undefined =>
  resolveTieredStorage(config, [], [], isForAnyRole)

/** A file that names no store that Ottla supports gives a warning, because it may be the file of Apache Kafka. */
export function resolveTieredStorage(
  config: Settings,
  errors: string[],
  warnings: string[],
  isForAnyRole = false,
): TieredStorageConfig | undefined {
  if (
    !config.bool("remote.log.storage.system.enable") ||
    !(isForAnyRole || config.list("process.roles").includes("broker"))
  )
    return undefined
  const store = config.bool("rsm.config.encryption.enabled")
    ? "rsm.config.encryption.enabled: Ottla does not encrypt objects itself; enable the encryption of the bucket, and remove this setting"
    : resolveStore(config, errors, warnings)
  if (typeof store === "string") {
    warnings.push(`tiered storage is off: ${store}`)
    return undefined
  }
  const keyPrefix = config.string("rsm.config.key.prefix") ?? ""
  if (!/^[\w./=+@-]{0,512}$/.test(keyPrefix) || /(^|\/)[./]/.test(keyPrefix))
    errors.push(
      "rsm.config.key.prefix: use at most 512 letters, digits and _-.=+@, in parts that end with one slash and do not begin with a dot, such as production/",
    )
  if (config.long("rsm.config.fetch.chunk.cache.size") < 1)
    errors.push("rsm.config.fetch.chunk.cache.size: the cache needs a limit; set a number of bytes, such as 1073741824")
  return (
    store && {
      store,
      keyPrefix,
      cacheBytes: config.long("rsm.config.fetch.chunk.cache.size"),
      cachePath: config.string("rsm.config.fetch.chunk.cache.path") || undefined,
      deleteDelayMs: config.long("ottla.remote.delete.delay.ms"),
      metadataTopic: {
        partitions: config.int(`${metadataTopic}num.partitions`),
        replicationFactor: config.int(`${metadataTopic}replication.factor`),
        replicationFactorIsDefault: !config.values.has(`${metadataTopic}replication.factor`),
        minIsr: config.int(`${metadataTopic}min.isr`),
        minIsrIsDefault: !config.values.has(`${metadataTopic}min.isr`),
      },
    }
  )
}

/** A text: why there is no store. */
function resolveStore(
  config: Settings,
  errors: string[],
  warnings: string[],
): ObjectStoreSettings | string | undefined {
  const text = (name: string): string | undefined => config.string(storage + name) || undefined
  const [bucket, path] = [text("s3.bucket.name"), text("root")]
  const backend = text("backend.class")?.split(".").at(-1)
  if (backend !== undefined && backend !== "S3Storage" && backend !== "FileSystemStorage")
    return `${storage}backend.class: ${backend} is not available; use S3Storage for S3 and compatible services, or FileSystemStorage for a directory`
  if (backend === undefined && bucket !== undefined && path !== undefined)
    errors.push(`${storage}s3.bucket.name and ${storage}root are both set; remove one of them`)
  else if (bucket !== undefined && backend !== "FileSystemStorage")
    return { ...resolveS3(config, bucket, errors), ...resolveS3Options(config, errors, warnings) }
  else if (path !== undefined && backend !== "S3Storage") return { kind: "directory", path }
  else {
    const remedies = [
      ...(backend === "FileSystemStorage" ? [] : [`${storage}s3.bucket.name to a bucket`]),
      ...(backend === "S3Storage" ? [] : [`${storage}root to a directory`]),
    ]
    return `remote.log.storage.system.enable is true, but there is no store; set ${remedies.join(", or ")}`
  }
  return undefined
}

function resolveS3(config: Settings, bucket: string, errors: string[]): S3Settings {
  const text = (name: string): string | undefined => config.string(storage + name) || undefined
  if (!/^[a-z\d][\w.-]{1,254}$/i.test(bucket))
    errors.push(`${storage}s3.bucket.name: write only the name of the bucket, such as events, without s3:// or a path`)
  const region = text("s3.region")
  if (region !== undefined && !/^[\w-]+$/.test(region))
    errors.push(`${storage}s3.region: ${region} is not the name of a region, such as eu-west-1`)
  const endpoint = text("s3.endpoint.url")
  // The message does not repeat the address, because it may contain a password.
  if (endpoint !== undefined && !(/^https?:\/\/[^@?#]+$/.test(endpoint) && URL.canParse(endpoint)))
    errors.push(`${storage}s3.endpoint.url: write it as https://host or http://host:port, without a user or a query`)
  const [accessKeyId, secretAccessKey] = [text("aws.access.key.id"), text("aws.secret.access.key")]
  if ((accessKeyId === undefined) !== (secretAccessKey === undefined))
    errors.push(
      `${storage}aws.access.key.id and ${storage}aws.secret.access.key: set both, or neither to use the credentials of the environment`,
    )
  const pathStyle = text("s3.path.style.access.enabled")
  return {
    kind: "s3",
    bucket,
    region,
    endpoint,
    isPathStyle: pathStyle === undefined ? undefined : pathStyle === "true",
    credentials: accessKeyId && secretAccessKey ? { accessKeyId, secretAccessKey } : undefined,
  }
}

/** Objects of these classes cannot be read without a request to restore them. */
const archiveClasses = ["GLACIER", "DEEP_ARCHIVE"]

/** Omits the options that are not set, and `sendsChecksums` if it is true. */
function resolveS3Options(config: Settings, errors: string[], warnings: string[]): Partial<S3Settings> {
  const text = (name: string): string | undefined => config.string(storage + name) || undefined
  const word = (name: string): string | undefined => {
    if (!/^[!-~]*$/.test(text(name) ?? "")) errors.push(`${storage}${name}: use only ASCII, without spaces`)
    return text(name)
  }
  const proxy = text("s3.proxy.url")
  if (proxy !== undefined && proxy !== "none" && !(/^https?:\/\//.test(proxy) && URL.canParse(proxy)))
    errors.push(`${storage}s3.proxy.url: write it as http://host:port or http://user:password@host:port, or as none`)
  const credentialsFile = text("aws.credentials.file")
  if (credentialsFile !== undefined && text("aws.access.key.id") !== undefined)
    warnings.push(`${storage}aws.credentials.file has no effect, because ${storage}aws.access.key.id is set`)
  const storageClass = word("s3.storage.class")
  const isArchive = archiveClasses.includes(storageClass ?? "")
  if (isArchive)
    warnings.push(`${storage}s3.storage.class has no effect: consumers could not read objects in ${storageClass}`)
  const [encryption, encryptionKeyId] = [word("s3.server.side.encryption"), word("s3.sse.kms.key.id")]
  if (encryptionKeyId !== undefined && !encryption?.startsWith("aws:kms"))
    errors.push(`${storage}s3.sse.kms.key.id needs ${storage}s3.server.side.encryption=aws:kms`)
  // Other services than Amazon's may refuse a CRC-32C, some with an error that blames the credentials.
  const checksums = text("aws.checksum.check.enabled")
  const sendsChecksums = checksums === undefined ? text("s3.endpoint.url") === undefined : checksums === "true"
  return {
    ...(proxy && { proxy }),
    ...(credentialsFile && { credentialsFile }),
    ...(storageClass && !isArchive && { storageClass }),
    ...(encryption && { encryption, encryptionKeyId }),
    ...(!sendsChecksums && { sendsChecksums }),
  }
}
