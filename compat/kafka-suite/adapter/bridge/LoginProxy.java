package bridge;

import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.utils.Utils;

/** Accepts connections without a login, and continues each on a connection to a node that has logged in as one user. */
final class LoginProxy {
    static final String PASSWORD = "password-of-the-proxy";

    private interface Work {
        void run() throws IOException;
    }

    private final List<Closeable> sockets = new CopyOnWriteArrayList<>();

    LoginProxy(int port, int nodePort, String user) throws IOException {
        var server = new ServerSocket(port, 100, InetAddress.getLoopbackAddress());
        inThread(() -> {
            while (true) {
                var client = server.accept();
                inThread(() -> serve(client, nodePort, user), client);
            }
        }, server);
    }

    private void serve(Socket client, int nodePort, String user) throws IOException {
        var node = new Socket(InetAddress.getLoopbackAddress(), nodePort);
        node.setTcpNoDelay(true);
        client.setTcpNoDelay(true);
        var login = ("\0" + user + "\0" + PASSWORD).getBytes(StandardCharsets.UTF_8);
        call(node, new SaslHandshakeRequest(new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1));
        call(node, new SaslAuthenticateRequest(new SaslAuthenticateRequestData().setAuthBytes(login), (short) 1));
        inThread(() -> {
            try (client) {
                node.getInputStream().transferTo(client.getOutputStream());
            }
        }, node);
        try (node) {
            client.getInputStream().transferTo(node.getOutputStream());
        }
    }

    private static void call(Socket node, AbstractRequest request) throws IOException {
        var bytes = request.serializeWithHeader(new RequestHeader(request.apiKey(), request.version(), "proxy", 0));
        node.getOutputStream().write(ByteBuffer.allocate(4 + bytes.remaining()).putInt(bytes.remaining()).put(bytes).array());
        var input = new DataInputStream(node.getInputStream());
        input.skipNBytes(input.readInt());
    }

    /** Runs `work` until it ends or its socket fails, and closes the socket. */
    private void inThread(Work work, Closeable socket) {
        sockets.add(socket);
        // Kafka's search for threads that a test has left ignores this prefix.
        var thread = new Thread(() -> {
            try (socket) {
                work.run();
            } catch (IOException closed) {
                // The other side of the proxy sees the closed connection.
            }
        }, "junit-login-proxy");
        thread.setDaemon(true);
        thread.start();
    }

    void close() {
        for (var socket : sockets) Utils.closeQuietly(socket, "a socket of the proxy");
    }
}
