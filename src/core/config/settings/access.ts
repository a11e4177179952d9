/** Declares the broker settings of authorization, policies and the audit log. */
import { none, restart } from "../config-entry.js"

export const accessSettings = [
  restart("allow.everyone.if.no.acl.found", "boolean", "false", {
    text: "Allows every operation on a resource that has no ACL.",
  }),
  none("alter.config.policy.class.name", "class", null, { text: "Java class that can refuse changes of settings." }),
  restart("authorizer.class.name", "string", "", {
    text: "Kafka's `StandardAuthorizer`: ACLs apply to all clients. Not set: to all except anonymous ones. Empty: to none.",
    valid: "non-null string",
  }),
  none("create.topic.policy.class.name", "class", null, { text: "Java class that can refuse new topics." }),
  restart("ottla.audit.log.bytes", "long", "134217728", {
    text: "Largest size of all files of the audit log; 0 disables it.",
    valid: "[65536,...] or 0",
  }),
  restart("ottla.audit.log.dir", "string", null, {
    text: "Folder of the audit log; by default that of the metadata log, if the node has security settings.",
  }),
  none(
    "principal.builder.class",
    "class",
    "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
    { text: "Java class that derives a user from a connection.", updateMode: "per-broker" },
  ),
  none("security.providers", "string", null, { text: "Java classes that supply security algorithms." }),
  restart("super.users", "string", "", { text: "Principals that may do everything, separated by semicolons." }),
] as const
