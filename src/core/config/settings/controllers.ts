/** Declares the broker settings of the controllers and the metadata log. */
import { none, restart } from "../config-entry.js"

export const controllerSettings = [
  none("controller.performance.always.log.threshold.ms", "long", "2000", {
    text: "Controller events that take longer than this are always logged.",
    valid: "[0,...]",
    internal: true,
  }),
  none("controller.performance.sample.period.ms", "long", "60000", {
    text: "Period in which the slowest controller event is logged.",
    valid: "[100,...]",
    internal: true,
  }),
  none("controller.quorum.append.linger.ms", "int", "25", {
    text: "How long the metadata leader collects records for one batch.",
    valid: "[0,...]",
  }),
  restart("controller.quorum.auto.join.enable", "boolean", "false", {
    text: "Makes a new controller a voter automatically.",
  }),
  restart("controller.quorum.bootstrap.servers", "list", "", {
    text: "Addresses of controllers that a new node asks for the cluster.",
    valid: "non-empty list",
  }),
  restart("controller.quorum.election.backoff.max.ms", "int", "1000", {
    text: "Longest pause between two elections of a metadata leader.",
    valid: "[0,...]",
  }),
  restart("controller.quorum.election.timeout.ms", "int", "1000", {
    text: "How long a candidate waits for votes before it starts a new election.",
    valid: "[0,...]",
  }),
  none("controller.quorum.fetch.max.bytes", "int", "1048576", {
    text: "Size of one response with metadata records.",
    valid: "[1,...]",
  }),
  none("controller.quorum.fetch.snapshot.max.bytes", "int", "1048576", {
    text: "Size of one response with a part of a metadata snapshot.",
    valid: "[1,...]",
  }),
  restart("controller.quorum.fetch.timeout.ms", "int", "2000", {
    text: "A voter starts an election after this time without a response of the metadata leader.",
    valid: "[0,...]",
  }),
  restart("controller.quorum.request.timeout.ms", "int", "2000", {
    text: "Time limit of a request between controllers.",
    valid: "[0,...]",
  }),
  restart("controller.quorum.retry.backoff.ms", "int", "20", {
    text: "Pause before a controller repeats a request.",
    valid: "[0,...]",
  }),
  restart("controller.quorum.voters", "list", "", {
    text: "The first controllers of a cluster as `id@host:port`, separated by commas.",
    valid: "non-empty list",
  }),
  restart("controller.socket.timeout.ms", "int", "30000", {
    text: "Time limit of a request from a broker to the controller.",
  }),
  none("internal.metadata.delete.delay.millis", "long", "60000", {
    text: "Delay before old metadata files are deleted.",
    internal: true,
  }),
  none("internal.metadata.log.segment.bytes", "int", null, {
    text: "Size of a metadata log segment in tests.",
    internal: true,
  }),
  none("internal.metadata.max.batch.size.in.bytes", "int", "8388608", {
    text: "Largest batch of the metadata log.",
    internal: true,
  }),
  restart("metadata.log.dir", "string", null, {
    text: "Directory of the metadata log of a new node; the default is the first of `log.dirs`.",
  }),
  restart("metadata.log.max.record.bytes.between.snapshots", "long", "20971520", {
    text: "Size of new metadata after which a snapshot is written.",
    valid: "[1,...]",
  }),
  restart("metadata.log.max.snapshot.interval.ms", "long", "3600000", {
    text: "Longest time between two metadata snapshots while there is new metadata.",
    valid: "[0,...]",
  }),
  none("metadata.log.segment.bytes", "int", "1073741824", {
    text: "Size at which a new segment of the metadata log is started.",
    valid: "[8388608,...]",
  }),
  none("metadata.log.segment.ms", "long", "604800000", {
    text: "Age at which a new segment of the metadata log is started.",
  }),
  none("metadata.max.idle.interval.ms", "int", "500", {
    text: "Time after which an idle controller writes an empty record.",
    valid: "[0,...]",
  }),
  none("metadata.max.retention.bytes", "long", "104857600", {
    text: "Size of the metadata log and its snapshots above which old files are deleted.",
  }),
  none("metadata.max.retention.ms", "long", "604800000", { text: "How long old files of the metadata log are kept." }),
] as const
