"""manual: the programs and configuration that these tests take from the manual, and their tools."""

import os
import re
import shutil

from harness import check
from rig.nodes import SOURCE

TOOLS = SOURCE / "build/tools"
DEFAULT_URL = "http://127.0.0.1:7480"


def block(page, language, url):
    """The page's one block of that language, for the gateway at this URL."""
    text, = re.findall(f"^```{language}\n(.*?)^```$", (SOURCE / page).read_text(), re.M | re.S)
    check(DEFAULT_URL in text, f"the {language} block of {page} names another gateway")
    return text.replace(DEFAULT_URL, url)


def tool(name):
    path = shutil.which(name, path=f"{TOOLS}:{TOOLS}/node/node_modules/.bin:"
                                   f"{TOOLS}/typescript/node_modules/.bin:{os.environ['PATH']}")
    check(path, f"there is no {name}: scripts/setup gateway")
    return path
