"""fake_node: a node that speaks the client protocol and says what a test wants it to say.

    node = FakeNode(pb, {"plan": lambda request: pb.PlanResult(...), ...})
    node.asked                     the requests that came, in order: (name, message)

An answer is a result, an Error, or CUT: the connection is closed instead.
"""

import contextlib
import socket
import struct
import threading

from client import frame

CUT = object()
RESULTS = {"match": "scan"}  # the fields of results that are not named as their requests
NODE_ID = bytes(range(16))


class FakeNode:
    def __init__(self, pb, answers, now=0):
        """now: the clock that its answers tell, as an hlc; 0: none."""
        self.now = now
        self.pb, self.answers, self.asked = pb, answers, []
        self.server = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.server.getsockname()[1]}"
        self.thread = threading.Thread(target=self._accept, daemon=True)
        self.thread.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.shutdown(socket.SHUT_RDWR)
        self.thread.join()  # it would accept from the next node, whose socket has the number then
        self.server.close()

    def _accept(self):
        while True:
            try:
                client, _ = self.server.accept()
            except OSError:
                return
            threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _answer(self, name, message):
        if name == "hello":
            return self.pb.HelloResult(protocol=1, node_id=NODE_ID, cluster_id=NODE_ID,
                                       software=b"fake", n_workers=1)
        self.asked.append((name, message))
        if name not in self.answers:
            return self.pb.Error(code=3, text=b"this node does not know the request")
        return self.answers[name](message)

    def _serve(self, client):
        # A client that is interrupted resets its connection.
        with contextlib.suppress(ConnectionError), client, client.makefile("rb") as stream:
            while header := stream.read(4):
                request = self.pb.Request.FromString(stream.read(struct.unpack(">I", header)[0]))
                name = request.WhichOneof("op")
                answer = self._answer(name, getattr(request, name))
                if answer is CUT:
                    return
                response = self.pb.Response(id=request.id, now=self.now)
                field = "error" if isinstance(answer, self.pb.Error) else RESULTS.get(name, name)
                getattr(response, field).CopyFrom(answer)
                client.sendall(frame(response.SerializeToString()))
