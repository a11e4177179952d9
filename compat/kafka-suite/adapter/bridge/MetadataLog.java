package bridge;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.common.metadata.NoOpRecord;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.MetadataRecordSerde;

/** Reads the metadata log of a node with Kafka's own classes, to tell a test what this node knows. */
final class MetadataLog {
    /** A node applies records shortly after it has stored them. */
    private static final long APPLY_NANOS = 100_000_000;

    private final Path folder;
    private MetadataImage image = MetadataImage.EMPTY;

    MetadataLog(String directory) {
        folder = Path.of(directory, "__cluster_metadata-0");
    }

    synchronized MetadataImage image() {
        var delta = new MetadataDelta.Builder().setImage(image).build();
        long offset = image.offset();
        boolean isChanged = false;
        try {
            for (var segment : segments()) {
                for (var batch : MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(segment))).batches()) {
                    if (batch.lastOffset() <= offset) continue;
                    // The node is still writing this batch.
                    if (!batch.isValid()) break;
                    offset = batch.lastOffset();
                    if (batch.isControlBatch()) continue;
                    for (var record : batch) {
                        var value = new ByteBufferAccessor(record.value());
                        var message = MetadataRecordSerde.INSTANCE.read(value, record.valueSize()).message();
                        isChanged |= !(message instanceof NoOpRecord);
                        delta.replay(message);
                    }
                }
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        if (isChanged) LockSupport.parkNanos(APPLY_NANOS);
        if (offset > image.offset()) image = delta.apply(new MetadataProvenance(offset, 0, 0, true));
        return image;
    }

    private List<Path> segments() throws IOException {
        if (!Files.isDirectory(folder)) return List.of();
        try (var files = Files.list(folder)) {
            return files.filter(file -> file.toString().endsWith(".log")).sorted().toList();
        }
    }
}
