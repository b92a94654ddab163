package ottla.test;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.util.Base64;

/** The client of Ottla's admin port, whose address and login are in OTTLA_ADMIN_URL. */
final class AdminPort {
  private static final int CONNECT_MS = 10_000;

  private AdminPort() {}

  /** Returns the body of the answer. Throws IllegalStateException with the reason of a refusal. */
  static String request(String method, String path, String json) {
    String url = System.getenv("OTTLA_ADMIN_URL");
    if (url == null || url.isEmpty()) {
      throw new IllegalStateException("OTTLA_ADMIN_URL is not set. Start the tests with Ottla's"
          + " admin port, as in: ottla run --admin-port 0 -- mvn test\nFor an IDE, leave this"
          + " running: ottla serve --memory --port 0 --admin-port 9644\nThen give the run"
          + " configuration the variable OTTLA_ADMIN_URL=http://127.0.0.1:9644");
    }
    URI address = URI.create(url + "/v1/test" + path);
    try {
      HttpURLConnection http = (HttpURLConnection) address.toURL().openConnection(Proxy.NO_PROXY);
      http.setRequestMethod(method);
      http.setConnectTimeout(CONNECT_MS);
      if (address.getUserInfo() != null) {
        String login = Base64.getEncoder().encodeToString(address.getUserInfo().getBytes(UTF_8));
        http.setRequestProperty("Authorization", "Basic " + login);
      }
      // Java would otherwise reuse a connection that the port may have closed in the meantime.
      http.setRequestProperty("Connection", "close");
      if (method.equals("POST") || !json.isEmpty()) send(http, json.getBytes(UTF_8));
      int status = http.getResponseCode();
      try (InputStream in = status < 400 ? http.getInputStream() : http.getErrorStream()) {
        String body = in == null ? "" : new String(in.readAllBytes(), UTF_8);
        if (status < 400) return body;
        throw new IllegalStateException(Json.field(body, "error").orElse(status + " " + body));
      }
    } catch (IOException error) {
      String place = url.replaceFirst("//.*@", "//");
      throw new UncheckedIOException("Ottla's admin port at " + place + " does not answer", error);
    }
  }

  private static void send(HttpURLConnection http, byte[] body) throws IOException {
    http.setDoOutput(true);
    http.setRequestProperty("Content-Type", "application/json");
    http.setFixedLengthStreamingMode(body.length);
    try (OutputStream out = http.getOutputStream()) {
      out.write(body);
    }
  }
}
