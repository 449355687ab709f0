"""Inserts a row into the PostgreSQL primary twice a second, and prints one line for each attempt.

The line is "ok HOST ROW" or "failed REASON". The argument lists the members' host names, separated by commas.
"""
import itertools
import sys
import time

import psycopg2


def connect(hosts):
    connection = psycopg2.connect(host=hosts, user="postgres", password="only-for-tests", connect_timeout=30,
                                  target_session_attrs="read-write")
    connection.autocommit = True
    connection.cursor().execute("CREATE TABLE IF NOT EXISTS writes (number integer)")
    return connection


def main():
    connection = None
    for number in itertools.count(1):
        try:
            connection = connection or connect(sys.argv[1])
            connection.cursor().execute("INSERT INTO writes VALUES (%s)", (number,))
            print("ok", connection.info.host.split(".")[0], number, flush=True)
        except psycopg2.Error as error:
            connection = None
            print("failed", " ".join(str(error).split()), flush=True)
        time.sleep(0.5)


main()
