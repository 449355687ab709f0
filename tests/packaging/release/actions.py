#!/usr/bin/env python3
"""actions.py WORKFLOW DIRECTORY: a stand-in for GitHub Actions, written from its documentation. Runs the workflow for the tag
GITHUB_REF_NAME on this machine, with the workspaces and artifacts in DIRECTORY. Ends with the outcome of each job.

It leaves out containers, the steps before the checkout that prepare them, and the rows of a matrix for other platforms. It refuses
a key or an action that it does not imitate. A job's token is the word "read" or "write", which git passes on as PUSH_TOKEN.
"""
import os
import re
import shutil
import subprocess
import sys

import yaml

JOB_KEYS = {"needs", "permissions", "strategy", "runs-on", "container", "timeout-minutes", "steps"}
STEP_KEYS = {"name", "uses", "with", "run", "env"}
PLATFORM = "linux-" + {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]


def expand(text, context):
    return re.sub(r"\$\{\{ *([\w.]+) *\}\}", lambda found: context[found.group(1)], str(text))


def run_action(action, inputs, workspace, directory):
    if action == "actions/checkout":
        url = "{GITHUB_SERVER_URL}/{GITHUB_REPOSITORY}.git".format(**os.environ)
        subprocess.run(["git", "-c", "advice.detachedHead=false", "clone", "-q", "--depth", "1", "--branch",
                        os.environ["GITHUB_REF_NAME"], url, workspace], check=True)
        return
    artifact, path = os.path.join(directory, "artifacts", inputs["name"]), os.path.join(workspace, inputs["path"])
    source, target = {"actions/upload-artifact": (path, artifact), "actions/download-artifact": (artifact, path)}[action]
    shutil.copytree(source, target, copy_function=shutil.copyfile)  # An artifact does not keep permissions.


def run_job(job, token, row, workspace, directory):
    context = {"github.ref_name": os.environ["GITHUB_REF_NAME"], "github.token": token}
    context.update({f"matrix.{key}": value for key, value in row.items()})
    for step in job["steps"]:
        assert set(step) <= STEP_KEYS, step
        if "uses" in step:
            inputs = {key: expand(value, context) for key, value in step.get("with", {}).items()}
            run_action(step["uses"].split("@")[0], inputs, workspace, directory)
        elif os.path.exists(workspace):
            environment = dict(os.environ, CI="true", GITHUB_WORKSPACE=workspace, PUSH_TOKEN=token)
            environment.update({key: expand(value, context) for key, value in step.get("env", {}).items()})
            if subprocess.run(["bash", "-e", "-c", expand(step["run"], context)], cwd=workspace, env=environment).returncode:
                return "failed"
    return "passed"


def main():
    with open(sys.argv[1], encoding="utf-8") as file:
        workflow = yaml.safe_load(file)
    outcomes = {}
    for name, job in workflow["jobs"].items():
        assert set(job) <= JOB_KEYS, name
        needs = job.get("needs", [])
        if any(outcomes[needed] != "passed" for needed in ([needs] if isinstance(needs, str) else needs)):
            outcomes[name] = "skipped"
            continue
        rows = job["strategy"]["matrix"]["include"] if "strategy" in job else [{}]
        row = next(row for row in rows if row.get("platform", PLATFORM) == PLATFORM)
        token = job.get("permissions", workflow["permissions"])["contents"]
        outcomes[name] = run_job(job, token, row, os.path.join(sys.argv[2], name), sys.argv[2])
    print("jobs:", ", ".join(f"{name} {outcome}" for name, outcome in outcomes.items()))
    return int("failed" in outcomes.values())


if __name__ == "__main__":
    sys.exit(main())
