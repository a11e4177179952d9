/** Declares the broker settings of tiered storage. */
import { live, none, restart } from "../config-entry.js"

export const tieredStorageSettings = [
  live("follower.fetch.last.tiered.offset.enable", "boolean", "false", {
    text: "Lets a new follower of a tiered topic start at the end of the remote data.",
  }),
  live("log.local.retention.bytes", "long", "-2", {
    text: "Size that a tiered log may have on the local disk; -2 uses `log.retention.bytes`.",
    valid: "[-2,...]",
  }),
  live("log.local.retention.ms", "long", "-2", {
    text: "Time that a tiered log keeps segments on the local disk; -2 uses `log.retention.ms`.",
    valid: "[-2,...]",
  }),
  live("ottla.remote.backup.interval.ms", "long", "0", {
    text: "The metadata and the records of all topics are saved in the object store within this time, so that the cluster can be restored from it. 0: they are not. Other values count as at least 1000.",
    valid: "[0,...]",
  }),
  restart("ottla.remote.delete.delay.ms", "long", "600000", {
    text: "Time before an object of tiered storage that is no longer needed is deleted. Running reads and uploads must end in it.",
    valid: "[0,...]",
  }),
  live("ottla.remote.delete.enable", "boolean", "true", {
    text: "Objects of tiered storage that are no longer needed are deleted. A restore of the metadata sets it to false, because the original cluster may still use them.",
  }),
  live("ottla.remote.restore.point", "string", null, {
    text: "A restore stores its generation and its backup here. Do not change it.",
  }),
  live("remote.fetch.max.wait.ms", "int", "500", {
    text: "Longest time that a Fetch request waits for remote data.",
    valid: "[1,...]",
  }),
  live("remote.list.offsets.request.timeout.ms", "long", "30000", {
    text: "Time limit for finding an offset in remote data.",
    valid: "[1,...]",
  }),
  none("remote.log.index.file.cache.total.size.bytes", "long", "1073741824", {
    text: "Disk space for cached indexes of remote data.",
    valid: "[1,...]",
    updateMode: "cluster-wide",
  }),
  none("remote.log.index.file.cache.ttl.ms", "long", "900000", {
    text: "How long an index of remote data is cached.",
    valid: "[-1,...]",
    internal: true,
  }),
  none("remote.log.manager.copier.thread.pool.size", "int", "10", {
    text: "Number of threads that copy segments to remote storage.",
    valid: "[1,...]",
    updateMode: "cluster-wide",
  }),
  live("remote.log.manager.copy.max.bytes.per.second", "long", "9223372036854775807", {
    text: "Largest rate of copies to remote storage.",
    valid: "[1,...]",
  }),
  none("remote.log.manager.copy.quota.window.num", "int", "11", {
    text: "Number of samples kept for the quota on copies to remote storage.",
    valid: "[1,...]",
  }),
  none("remote.log.manager.copy.quota.window.size.seconds", "int", "1", {
    text: "Length of a sample of the quota on copies to remote storage.",
    valid: "[1,...]",
  }),
  none("remote.log.manager.expiration.thread.pool.size", "int", "10", {
    text: "Number of threads that delete expired remote data.",
    valid: "[1,...]",
    updateMode: "cluster-wide",
  }),
  live("remote.log.manager.fetch.max.bytes.per.second", "long", "9223372036854775807", {
    text: "Largest rate of reads from remote storage.",
    valid: "[1,...]",
  }),
  none("remote.log.manager.fetch.quota.window.num", "int", "11", {
    text: "Number of samples kept for the quota on reads from remote storage.",
    valid: "[1,...]",
  }),
  none("remote.log.manager.fetch.quota.window.size.seconds", "int", "1", {
    text: "Length of a sample of the quota on reads from remote storage.",
    valid: "[1,...]",
  }),
  none("remote.log.manager.follower.thread.pool.size", "int", "2", {
    text: "Number of threads for tiered partitions that the broker follows.",
    valid: "[1,...]",
    updateMode: "cluster-wide",
  }),
  restart("remote.log.manager.task.interval.ms", "long", "30000", {
    text: "Time between checks for segments that can be copied or deleted remotely.",
    valid: "[1,...]",
  }),
  none("remote.log.manager.task.retry.backoff.max.ms", "long", "30000", {
    text: "Longest pause before a failed remote task is repeated.",
    valid: "[1,...]",
    internal: true,
  }),
  none("remote.log.manager.task.retry.backoff.ms", "long", "500", {
    text: "First pause before a failed remote task is repeated.",
    valid: "[1,...]",
    internal: true,
  }),
  none("remote.log.manager.task.retry.jitter", "double", "0.2", {
    text: "Random part of the pause before a failed remote task is repeated.",
    valid: "[0,...,0.5]",
    internal: true,
  }),
  none("remote.log.manager.thread.pool.size", "int", "2", {
    text: "Older setting for the number of threads of remote tasks.",
    valid: "[1,...]",
  }),
  none("remote.log.metadata.custom.metadata.max.bytes", "int", "128", {
    text: "Largest size of a storage plugin's own data about a segment.",
    valid: "[0,...]",
  }),
  none(
    "remote.log.metadata.manager.class.name",
    "string",
    "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager",
    { text: "Java class that stores metadata of remote segments.", valid: "non-empty string" },
  ),
  none("remote.log.metadata.manager.class.path", "string", null, {
    text: "Class path of the metadata manager of remote segments.",
  }),
  none("remote.log.metadata.manager.impl.prefix", "string", "rlmm.config.", {
    text: "Prefix of settings for the metadata manager of remote segments.",
    valid: "non-empty string",
  }),
  none("remote.log.metadata.manager.listener.name", "string", null, {
    text: "Listener that the metadata manager of remote segments uses.",
    valid: "non-empty string",
  }),
  none("remote.log.reader.max.pending.tasks", "int", "100", {
    text: "Largest number of waiting reads from remote storage.",
    valid: "[1,...]",
  }),
  none("remote.log.reader.threads", "int", "10", {
    text: "Number of threads that read from remote storage.",
    valid: "[1,...]",
    updateMode: "cluster-wide",
  }),
  none("remote.log.storage.manager.class.name", "string", null, {
    text: "Java class that stores remote segments.",
    valid: "non-empty string",
  }),
  none("remote.log.storage.manager.class.path", "string", null, {
    text: "Class path of the storage manager of remote segments.",
  }),
  none("remote.log.storage.manager.impl.prefix", "string", "rsm.config.", {
    text: "Prefix of settings for the storage manager of remote segments.",
    valid: "non-empty string",
  }),
  restart("remote.log.storage.system.enable", "boolean", "false", { text: "Enables tiered storage." }),
  restart("rlmm.config.remote.log.metadata.topic.min.isr", "int", "2", {
    text: "`min.insync.replicas` of the topic `__remote_log_metadata`.",
    valid: "[1,...]",
  }),
  restart("rlmm.config.remote.log.metadata.topic.num.partitions", "int", "50", {
    text: "Number of partitions of the topic `__remote_log_metadata`.",
    valid: "[1,...]",
  }),
  restart("rlmm.config.remote.log.metadata.topic.replication.factor", "short", "3", {
    text: "Replication factor of the topic `__remote_log_metadata`.",
    valid: "[1,...]",
  }),
  restart("rsm.config.encryption.enabled", "boolean", "false", {
    text: "Must be false: use the encryption of the bucket.",
  }),
  restart("rsm.config.fetch.chunk.cache.path", "string", null, { text: "Directory of the cache of remote data." }),
  restart("rsm.config.fetch.chunk.cache.size", "long", "1073741824", {
    text: "Disk space for the cache of remote data.",
  }),
  restart("rsm.config.key.prefix", "string", "", { text: "Start of the keys of all objects, such as `production/`." }),
  restart("rsm.config.storage.aws.access.key.id", "password", null, {
    text: "Access key for S3. Default: the credentials of the environment.",
  }),
  restart("rsm.config.storage.aws.checksum.check.enabled", "boolean", null, {
    text: "Sends a CRC-32C with each upload. False sends `Content-MD5`. Uploads are always verified. Default: false with an endpoint, otherwise true.",
  }),
  restart("rsm.config.storage.aws.credentials.file", "string", null, {
    text: "Properties file with `aws.access.key.id`, `aws.secret.access.key` and optionally `aws.session.token`. It is read again every minute, and when the store refuses the keys.",
  }),
  restart("rsm.config.storage.aws.secret.access.key", "password", null, { text: "Secret of the access key for S3." }),
  restart("rsm.config.storage.backend.class", "string", null, {
    text: "`S3Storage` or `FileSystemStorage`. Needed only if both a bucket and a directory are set.",
  }),
  restart("rsm.config.storage.root", "string", null, {
    text: "Directory for tiered storage without S3. All brokers must share it.",
  }),
  restart("rsm.config.storage.s3.bucket.name", "string", null, { text: "Bucket for tiered storage. It must exist." }),
  restart("rsm.config.storage.s3.endpoint.url", "string", null, {
    text: "Address of a service that is compatible with S3. Default: Amazon S3.",
  }),
  restart("rsm.config.storage.s3.path.style.access.enabled", "boolean", null, {
    text: "Puts the bucket into the path instead of the host name. Default: true with an endpoint.",
  }),
  restart("rsm.config.storage.s3.proxy.url", "password", null, {
    text: "HTTP proxy for the store, or `none`. Default: the variables `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`.",
  }),
  restart("rsm.config.storage.s3.region", "string", null, {
    text: "Region of the bucket. Default: the region of the environment, or `us-east-1`.",
  }),
  restart("rsm.config.storage.s3.server.side.encryption", "string", null, {
    text: "How the service encrypts new objects, such as `AES256` or `aws:kms`. Default: as the bucket says.",
  }),
  restart("rsm.config.storage.s3.sse.kms.key.id", "string", null, {
    text: "Key for the encryption `aws:kms`. Default: the key of the service.",
  }),
  restart("rsm.config.storage.s3.storage.class", "string", null, {
    text: "Storage class of new objects, such as `STANDARD_IA`. Default: that of the service.",
  }),
] as const
