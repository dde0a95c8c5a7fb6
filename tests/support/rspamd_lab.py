"""Debian's Rspamd on loopback, without its stock rules, but with the files of deploy/integrations/rspamd.

Besides by GTUBE, a message tells it what to answer by a field `X-Test` with JSON: `score` is added, `action` and `message` take the place
of its own verdict, and `milter` is that block of the answer. With `tell`, the field `X-Told` says what it was told of the message.
"""

import json
import os
import pathlib
import shutil
import signal
import tempfile
import unittest
import urllib.request
from typing import Any

import pillarbox
import ports
from polling import eventually

PASSWORD = "a secret"

CONFIG = """
options {{
  pidfile = "{folder}/pid";
  filters = "dkim";
  url_tld = "{folder}/tlds";
  cache_file = "{folder}/symbols";
  hs_cache_dir = "{folder}";
  tempdir = "{folder}";
  disable_hyperscan = true;
  enable_test_patterns = true;
  local_addrs = [];
  max_message = 1000000;
  dns {{ nameserver = ["{dns}"]; timeout = 1s; retransmits = 1; }}
}}
lang_detection {{ languages = "{folder}/none"; }}
logging {{ type = "console"; level = "info"; log_format = "qid: <$qid> $symbols_scores_params"; }}
worker "normal" {{ bind_socket = "127.0.0.1:{port}"; count = 1; }}
worker "controller" {{ bind_socket = "127.0.0.1:{controller_port}"; count = 1; password = "{password}"; }}
lua = "{folder}/rules.lua";
modules {{ path = "/usr/share/rspamd/plugins"; }}
actions {{
  reject = 15; add_header = 6; greylist = 4; subject = "[SPAM] %s";
  quarantine {{ flags = ["no_threshold"]; }}
  discard {{ flags = ["no_threshold"]; }}
}}
classifier "bayes" {{
  tokenizer {{ name = "osb"; }}
  backend = "sqlite3";
  cache {{ path = "{folder}/learned"; }}
  min_tokens = 11;
  statfile {{ symbol = "BAYES_HAM"; spam = false; path = "{folder}/ham"; }}
  statfile {{ symbol = "BAYES_SPAM"; spam = true; path = "{folder}/spam"; }}
  learn_condition = 'return function(task) return require("rspamd_logger").infox(task, "learnt for %s, %s bytes",
                                                                task:get_principal_recipient(), task:get_size()) or true end';
}}
spf {{ }}
dkim {{ }}
dmarc {{ }}
http_headers {{ .include "{local}/http_headers.conf" }}
"""

RULES = """
local ucl = require "ucl"

local function told(task)
  local recipients = task:get_recipients("smtp")
  return ucl.to_format({
    ip = tostring(task:get_from_ip()), name = task:get_hostname(), helo = task:get_helo(), id = task:get_queue_id(),
    user = task:get_user(), sender = task:get_from("smtp")[1].addr, recipients = #recipients, first = recipients[1].addr,
    tls = task:get_request_header("TLS-Version") ~= nil, bytes = task:get_size(), broken = task:has_flag("broken_headers"),
    principal = task:get_principal_recipient(),
  }, "json-compact")
end

rspamd_config.TEST = {score = 1, callback = function(task)
  local parser = ucl.parser()
  parser:parse_string(task:get_header("X-Test") or "{}")
  local wish = parser:get_object()
  if wish.action then task:set_pre_result(wish.action, wish.message) end
  if wish.milter then task:set_milter_reply(wish.milter) end
  if wish.tell then task:set_milter_reply({add_headers = {["X-Told"] = told(task)}}) end
  return wish.score ~= nil, wish.score
end}
"""


class RspamdLab:
    """Answers from its creation until close(). `dns` is a resolver on loopback."""

    def __init__(self, dns: str) -> None:
        if shutil.which("rspamd") is None:
            raise unittest.SkipTest("not installed: rspamd")
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="pb-rspamd-"))
        self.port, self.controller_port = ports.block()[:2]
        local = os.path.join(pillarbox.ROOT, "deploy", "integrations", "rspamd", "local.d")
        config = CONFIG.format(folder=self.folder, dns=dns, port=self.port, controller_port=self.controller_port, password=PASSWORD, local=local)
        for name, text in {"rspamd.conf": config, "rules.lua": RULES, "tlds": "test\n", "password": PASSWORD + "\n"}.items():
            (self.folder / name).write_text(text)
        self.start()
        # Its workers race to create the databases. The loser goes without one, or keeps a lock that stops all learning.
        if any(words in self.process.log() for words in ("cannot init backend", "database is locked")):
            self.kill()
            self.start()

    def settings(self) -> dict[str, str]:
        return {"rspamd.url": f"http://127.0.0.1:{self.port}", "rspamd.controller_url": f"http://localhost:{self.controller_port}/",
                "rspamd.password_file": str(self.folder / "password")}

    def start(self) -> None:
        argv = ["setsid", "rspamd", "--no-fork", "--insecure", "--config", "rspamd.conf", f"--var=DBDIR={self.folder}"]
        self.process = pillarbox.Process("rspamd", argv, self.folder)
        eventually(lambda: self._answers(self.port) and self._answers(self.controller_port), "Rspamd")

    def signal(self, number: int) -> None:
        """To all of its processes."""
        os.killpg(self.process.pid, number)

    def kill(self) -> None:
        if self.process.alive():
            self.signal(signal.SIGKILL)
        self.process.kill()

    def close(self) -> None:
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def learned(self) -> dict[str, int]:
        """Messages in its statistics, by symbol."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.controller_port}/stat", headers={"Password": PASSWORD})
        with urllib.request.urlopen(request, timeout=60) as answer:
            files: list[dict[str, Any]] = json.load(answer)["statfiles"]
        return {f["symbol"]: f["revision"] for f in files}

    def _answers(self, port: int) -> bool:
        assert self.process.alive(), self.process.log()
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/ping", timeout=60):
                return True
        except OSError:
            return False
