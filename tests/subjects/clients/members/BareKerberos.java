// Authenticates with GSSAPI as old clients do: with bare tokens. Uses the default ticket cache.
// Usage: BareKerberos PORT AUTHORIZATION_ID TOPIC
//
// Authenticates to localhost without a handshake, then re-authenticates with a version 0 handshake and mutual authentication. Each
// time, prints the topic's error code in the metadata.

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import javax.security.sasl.Sasl;
import javax.security.sasl.SaslClient;

import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.utils.Utils;

public class BareKerberos {
    public static void main(String[] arguments) throws Exception {
        System.setProperty("javax.security.auth.useSubjectCredsOnly", "false");
        try (Socket socket = new Socket("localhost", Integer.parseInt(arguments[0]))) {
            for (String mutual : List.of("false", "true")) {
                if (mutual.equals("true")) {
                    exchange(socket, new SaslHandshakeRequest(new SaslHandshakeRequestData().setMechanism("GSSAPI"), (short) 0));
                }
                SaslClient client = Sasl.createSaslClient(
                    new String[] {"GSSAPI"}, arguments[1], "kafka", "localhost", Map.of(Sasl.SERVER_AUTH, mutual), null);
                send(socket, client.evaluateChallenge(new byte[0]));
                while (!client.isComplete()) {
                    send(socket, client.evaluateChallenge(receive(socket)));
                }
                var request = new MetadataRequest.Builder(List.of(arguments[2]), false).build((short) 9);
                var response = (MetadataResponse) exchange(socket, request);
                System.out.println(response.data().topics().iterator().next().errorCode());
            }
        }
    }

    private static AbstractResponse exchange(Socket socket, AbstractRequest request) throws IOException {
        RequestHeader header = new RequestHeader(request.apiKey(), request.version(), "bare", 1);
        send(socket, Utils.toArray(request.serializeWithHeader(header)));
        return AbstractResponse.parseResponse(ByteBuffer.wrap(receive(socket)), header);
    }

    private static void send(Socket socket, byte[] frame) throws IOException {
        var output = new DataOutputStream(socket.getOutputStream());
        output.writeInt(frame.length);
        output.write(frame);
    }

    private static byte[] receive(Socket socket) throws IOException {
        var input = new DataInputStream(socket.getInputStream());
        return input.readNBytes(input.readInt());
    }
}
